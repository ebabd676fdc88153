"""Conversions to pandas and pyarrow. Other tests run without the two, and `make test-all` adds them to the path."""

import asyncio

import ottla
import pytest

pandas = pytest.importorskip("pandas", reason="pandas could not be fetched: the package registry does not answer")
pyarrow = pytest.importorskip("pyarrow", reason="pyarrow could not be fetched: the package registry does not answer")
polars = pytest.importorskip("polars", reason="polars could not be fetched: the package registry does not answer")


@pytest.mark.parametrize(
    "method, kind", [("to_polars", polars.DataFrame), ("to_arrow", pyarrow.Table), ("to_pandas", pandas.DataFrame)]
)
def test_a_range_converts_itself(kafka, servers, name, method, kind):
    async def from_loop():
        async with ottla.aio.connect(servers) as connection:
            return await getattr(connection.topic(name, value="json").read(last=2), method)()

    kafka.create_topic(name)
    orders = kafka.topic(name, value="json")
    orders.send_many([1, 2])
    for table in (getattr(orders.read(), method)(), asyncio.run(from_loop())):
        assert isinstance(table, kind)
        assert table.shape == (2, 6) and [str(value) for value in table["value"]] == ["1", "2"]


def test_the_request_log_converts_itself():
    with ottla.Cluster() as cluster:
        cluster.create_topic("orders")
        cluster.record_requests()
        assert cluster.requests("Produce").to_pandas().empty
        cluster.topic("orders").send(b"tea").result()
        assert cluster.requests("Produce").to_pandas()[["api", "topics"]].values.tolist() == [["Produce", ["orders"]]]
