"""The clients with transactions. Few offer them, so they have separate drivers (drivers/README.md, "Transactions")."""

from harness import fetched
from harness.clients import Client, Driver, there

TRANSACTORS = {
    "confluent-kafka": Client(
        "confluent-kafka", "python", fetched.SOURCES / "python/confluent_transactions.py", frozenset(), ()
    ),
    "java": Client("java", "java", fetched.SOURCES / "java/KafkaTransactions.java", frozenset(), ()),
}


def transactor(name, address, credentials=None):
    return there(Driver(TRANSACTORS[name], address, credentials))
