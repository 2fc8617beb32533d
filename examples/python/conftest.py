"""Gives each test an empty cluster. Run: sluice test-cluster --brokers 3 --topic orders -- pytest"""

import json
import os
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest


class Cluster:
    # For confluent-kafka: the addresses, and the certificate and login of a secured cluster.
    settings = json.loads(os.environ["SLUICE_TEST_SETTINGS"])["librdkafka"]

    def call(self, method, **arguments):
        url = f"{os.environ['SLUICE_TEST_URL']}/{method}"
        headers = {"Authorization": f"Bearer {os.environ['SLUICE_TEST_TOKEN']}", "Content-Type": "application/json"}
        try:
            with build_opener(ProxyHandler({})).open(Request(url, json.dumps(arguments).encode(), headers)) as response:
                return json.load(response)
        except HTTPError as error:
            raise RuntimeError(json.load(error)["error"]) from None


@pytest.fixture
def cluster():
    cluster = Cluster()
    cluster.call("reset")
    return cluster
