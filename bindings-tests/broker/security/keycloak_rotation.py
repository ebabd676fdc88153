"""Clients write while Keycloak rotates its keys. `make stress-oauth` runs this."""

import suite
from issuers import Keycloak
from oauth_test import write_through_rotations


def test_clients_write_through_two_key_rotations_of_keycloak(tmp_path, jars, confluent):
    write_through_rotations(tmp_path, Keycloak, confluent, seconds=10, lifetimes=suite.count(10, 10))
