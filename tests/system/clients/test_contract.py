"""Sends an agent valid and invalid requests, which schemathesis makes from its OpenAPI document.

No response may have the status 500, but for an unknown region, or be one that the document does not describe.
The variables EXAMPLES and SEED choose other requests.
"""

import os
from pathlib import Path

import pytest
from harness.commands import run
from harness.packages import python_with

pytestmark = pytest.mark.step("contract")

# The status 431, for headers that are too large, is an allowed refusal.
SETTINGS = """
[checks]
negative_data_rejection.expected-statuses = [400, 401, 403, 404, 405, 406, 409, 413, 415, 422, 428, 429, 431, "5xx"]
"""
# The one intended 500, which the document describes at the parameter dc. The other checks of that response still count.
HOOKS = """
import schemathesis

@schemathesis.hook
def filter_failure(context, failure, case, response):
    is_intended = "dc" in (case.query or {}) and b'"code":"unknown_region"' in response.content
    return not (failure.code == "ST101" and is_intended)
"""
OPTIONS = [
    # These stop the agent, or never end.
    "--exclude-path /v2/leave --exclude-path /v2/drain --exclude-path /v2/events",
    "--exclude-operation-id subscribe --exclude-operation-id handle_queries --exclude-operation-id query",
    "--exclude-operation-id register_connected --exclude-operation-id service_changes",
    # The document has some rules only in words, such as the syntax of a filter.
    "--checks all --exclude-checks positive_data_acceptance",
    # A request may ask the agent to wait for a minute.
    "--request-timeout 70 --max-response-time 65",
    f"--max-examples {os.environ.get('EXAMPLES', '30')} --seed {os.environ.get('SEED', '1')}",
]


@pytest.fixture(scope="module")
def schemathesis():
    return python_with("schemathesis==4.32.5").with_name("schemathesis")


def test_each_response_follows_the_document(schemathesis, machine):
    agent = machine.launch("contract", "--cluster", "contract", "--service", "name=web,addr=127.0.0.1:8080")
    agent.wait_until_ready()
    Path("schemathesis.toml").write_text(SETTINGS)
    Path("intended.py").write_text(HOOKS)
    url = f"http://127.0.0.1:{agent.port}"
    words = f"run {url}/v2/openapi.json --url {url} {' '.join(OPTIONS)}".split()
    run(schemathesis, *words, cwd=machine.folder, SCHEMATHESIS_HOOKS="intended")
    assert not agent.has_ended()
