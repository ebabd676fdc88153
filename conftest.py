"""Gives all tests the options and markers of bindings-tests/suite.py."""

pytest_plugins = ["pytester", "suite"]
collect_ignore = ["bindings-tests/docs/site_test.py"]  # it runs in build/docs-env
