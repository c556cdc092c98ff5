"""Andon's hook for the LiteLLM proxy.

LiteLLM asks an ordinary guardrail only about requests that have text, and never about its own
retries and fallbacks. This guardrail also asks Andon before every call to a deployment. A call is
made only if Andon has clearly allowed it.

Save this file as andon_guardrail.py next to config.yaml, and add this to config.yaml:

    guardrails:
      - guardrail_name: andon
        litellm_params: {guardrail: andon_guardrail.Andon, mode: [pre_call, post_call], default_on: true,
                         api_base: "http://127.0.0.1:8080", api_key: os.environ/GUARDRAIL_KEY}
"""

import contextvars
import json
import re
import uuid

import litellm
from litellm._logging import verbose_proxy_logger
from litellm.exceptions import GuardrailRaisedException
from litellm.integrations.custom_guardrail import CustomGuardrail
from litellm.integrations.custom_logger import CustomLogger
from litellm.llms.custom_httpx.http_handler import get_async_httpx_client
from litellm.proxy._types import UserAPIKeyAuth
from litellm.proxy.litellm_pre_call_utils import LiteLLMProxyRequestSetup
from litellm.types.llms.custom_http import httpxSpecialProvider

PATH = "/beta/litellm_basic_guardrail_api"

CALLER_FIELDS = ["user_api_key_" + name for name in ("org_id", "team_id", "alias", "hash", "user_id", "end_user_id")]
CONTENT_FIELDS = ("texts", "structured_messages", "tools", "tool_calls")

# These calls run no model, and must work during a stop: for example, cancelling a batch.
# Andon is asked about every other call, including kinds that LiteLLM adds later.
RUNS_NO_MODEL = re.compile(
    r"(^a?|_)(get|list|retrieve|delete|cancel|status|file|container|sandbox|skill|search|vector_store)(_|$)"
    r"|video_content|run_code|code_interpreter|send_message"
)

# The input of these calls is in an upload, in a stored file, or in a session's later messages.
HIDES_INPUT = re.compile(r"transcription|image_edit|image_variation|realtime|websocket|create_batch")


class Request:
    """What is known about one request of a client, through all its retries and fallbacks."""

    def __init__(self, api_key):
        self.id = str(uuid.uuid4())  # LiteLLM's own call ID can be chosen by the client.
        self.caller = {}
        if api_key is not None:
            known = LiteLLMProxyRequestSetup.get_sanitized_user_information_from_key(api_key)
            self.caller = {name: known[name] for name in CALLER_FIELDS if known.get(name)}
        self.content = None  # The texts and tools, if LiteLLM has extracted them.
        self.allowed_models = []  # Andon has counted the request for these models.

    def note_allowed(self, models):
        self.allowed_models = list(dict.fromkeys(self.allowed_models + models))


class RequestTracker(CustomLogger):
    """Starts a Request for each request. Unlike a guardrail, a logger learns of all of them."""

    def __init__(self):
        super().__init__()
        self.id = str(uuid.uuid4())  # LiteLLM drops a callback that has the same attributes as another.
        self.current = contextvars.ContextVar("andon_request", default=None)

    async def async_pre_call_hook(self, user_api_key_dict, cache, data, call_type):
        self.current.set(Request(user_api_key_dict))

    def find_request(self, data):
        """Returns the current request, or a new one for a call that LiteLLM makes by itself."""
        return self.current.get() or Request(find_metadata(data).get("user_api_key_auth"))


class Andon(CustomGuardrail):
    def __init__(self, api_base=None, api_key=None, **settings):
        super().__init__(**settings)
        self.url = (api_base or "").rstrip("/").removesuffix(PATH) + PATH
        self.headers = {"Content-Type": "application/json", "X-Api-Key": api_key or "", "Andon-Hook": "1"}
        self.tracker = RequestTracker()
        litellm.logging_callback_manager.add_litellm_callback(self.tracker)

    async def apply_guardrail(self, inputs, request_data, input_type, logging_obj=None):
        """Asks about a request's text before LiteLLM routes it, and about the response so far."""
        request_data = request_data or {}
        request = self.tracker.find_request(request_data)
        content = {name: inputs.get(name) for name in CONTENT_FIELDS}
        if input_type == "response":
            await self.ask(request, "response", model=inputs.get("model"), **content)
            return inputs
        model = inputs.get("model") or request_data.get("model") or ""
        await self.ask(request, "request", model=model, **content)
        request.content = content
        request.note_allowed([model])
        return inputs

    async def async_pre_call_deployment_hook(self, kwargs, call_type):
        """Asks about one call to a deployment, before LiteLLM looks into its cache."""
        kind = call_type.value if call_type else getattr(kwargs.get("litellm_logging_obj"), "call_type", "")
        # The kind "responses" repeats an "aresponses" call in another thread.
        if kind == "responses" or RUNS_NO_MODEL.search(kind):
            return None
        request = self.tracker.find_request(kwargs)
        models = list_model_names(kwargs)
        content = request.content or extract_content(kwargs)
        await self.ask(request, "deployment", model=models[0], other_models=models[1:],
                       allowed_models=request.allowed_models, unreadable=has_unreadable_input(kind, kwargs), **content)
        request.note_allowed(models)
        return None

    async def ask(self, request, input_type, **fields):
        """Sends one check, and raises an exception unless Andon allows it."""
        check = dict(fields, input_type=input_type, litellm_call_id=request.id, request_data=request.caller)
        try:
            client = get_async_httpx_client(llm_provider=httpxSpecialProvider.GuardrailCallback)
            body = json.dumps(check, default=convert_to_json).encode()
            response = await client.post(url=self.url, content=body, headers=self.headers, timeout=self.timeout)
            reply = response.json()
            if response.status_code != 200 or reply["action"] not in ("NONE", "BLOCKED"):
                raise ValueError("the reply is not one of Andon's")
        except Exception as error:
            details = getattr(getattr(error, "response", None), "text", "")
            verbose_proxy_logger.error("Could not ask Andon: %r %.500s Check the guardrail's api_base and api_key, "
                                       "and that the gateway is as new as this hook.", error, details)
            raise self.build_refusal("The request was not sent, because Andon could not check it. Try again later.", 500) from None
        if reply["action"] == "BLOCKED":
            raise self.build_refusal(str(reply.get("blocked_reason") or "Andon has blocked the request."), 400)

    def build_refusal(self, message, status):
        """Returns an exception for which LiteLLM tries no other deployment."""
        return GuardrailRaisedException(guardrail_name=self.guardrail_name, message=message, status_code=status,
                                        should_wrap_with_default_message=False, blocked_content=status == 400)


def find_metadata(data):
    """Returns LiteLLM's own metadata. A client can fill the other field, but not with a Python object."""
    for name in ("litellm_metadata", "metadata"):
        metadata = data.get(name)
        if isinstance(metadata, dict) and isinstance(metadata.get("user_api_key_auth"), UserAPIKeyAuth):
            return metadata
    return {}


def list_model_names(kwargs):
    """Returns the names of a call's model: first those in LiteLLM, and then the provider's."""
    from litellm.proxy.proxy_server import llm_router  # It does not exist yet when this file is loaded.

    metadata = find_metadata(kwargs)
    model = kwargs.get("model") or getattr(kwargs.get("litellm_logging_obj"), "model", None) or ""
    names = [metadata.get("model_group"), metadata.get("deployment_model_name")]
    if not any(names) and llm_router is not None:  # For example, a health check does not pass through the router.
        names = [d["model_name"] for d in llm_router.model_list if d["litellm_params"]["model"] == model]
    names += [model, model.partition("/")[2], model.rpartition("/")[2]]
    return list(dict.fromkeys(name for name in names if name and "*" not in name)) or [""]


def has_unreadable_input(kind, kwargs):
    """Reports whether a call has input that a prompt filter cannot check."""
    return bool(HIDES_INPUT.search(kind)) or any(has_token_ids(kwargs.get(name)) for name in ("prompt", "input"))


def has_token_ids(value):
    return isinstance(value, list) and any(isinstance(item, (int, float, list)) for item in value)


def extract_content(kwargs):
    """Returns the texts and tools of a call in which LiteLLM has found no text."""
    texts = []
    for name in ("instructions", "system", "messages", "input", "prompt", "query", "documents"):
        collect_texts(kwargs.get(name), texts)
    return {"texts": texts, "tools": kwargs.get("tools")}


def collect_texts(value, texts):
    if isinstance(value, str):
        texts.append(value)
    elif isinstance(value, list):
        for item in value:
            collect_texts(item, texts)
    elif isinstance(value, dict):
        for name in ("text", "content", "output", "arguments"):
            collect_texts(value.get(name), texts)


def convert_to_json(value):
    return value.model_dump(mode="json") if hasattr(value, "model_dump") else str(value)
