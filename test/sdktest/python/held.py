"""Sends each prompt of the command line with each official SDK, all at once, and prints the results as check.py does."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

from anthropic import Anthropic
from google import genai
from openai import OpenAI

BASE_URL, KEY, MODEL = (os.environ[name] for name in ("BASE_URL", "KEY", "MODEL"))
openai = OpenAI(base_url=BASE_URL + "/v1", api_key=KEY)
completions, responses_api = openai.chat.completions, openai.responses  # These imports are not thread-safe.
anthropic = Anthropic(base_url=BASE_URL, api_key=KEY).messages
google = genai.Client(api_key=KEY, http_options={"base_url": BASE_URL})


def ask(text):
    return {"model": MODEL, "max_tokens": 1000, "messages": [{"role": "user", "content": text}]}


def chat(text):
    with completions.stream(**ask(text)) as stream:
        return stream.get_final_completion().choices[0].message.tool_calls[0].function.arguments


def responses(text):
    with responses_api.stream(model=MODEL, input=text) as stream:
        return stream.get_final_response().output[-1].arguments


def messages(text):
    with anthropic.stream(**ask(text)) as stream:
        return json.dumps(stream.get_final_message().content[-1].input)


def gemini(text):
    return str(list(google.models.generate_content_stream(model=MODEL, contents=text)))


def plain(text):
    return str(completions.create(**ask(text)))


with ThreadPoolExecutor(32) as pool:
    calls = {f"{f.__name__} {text}": pool.submit(f, text) for f in (chat, responses, messages, gemini, plain) for text in sys.argv[1:]}
for name, call in calls.items():
    if e := call.exception():
        print(json.dumps({"check": name, "failed": {"classes": [c.__name__ for c in type(e).__mro__], "message": str(e)}}))
    else:
        print(json.dumps({"check": name, "arguments": call.result()}))
print(json.dumps({"done": "held"}))
