"""Drives the official Python clients and LangChain against BASE_URL with KEY and
MODEL, unchanged but for the address, and prints what they saw as JSON, one
object a line: {"check": name, ...}. It judges nothing; that is the caller's part.

    python check.py suite     a plain call and a stream for each client
    python check.py cut       opens a waiting plain call and a stream for each,
                              prints {"ready": ...}, and tells how they end
    python check.py refused   a plain call and a stream for each, meant to be refused

Several words are done one after the other.
"""

import json
import os
import sys
import threading

from anthropic import Anthropic
from google import genai
from langchain_anthropic import ChatAnthropic
from langchain_google_genai import ChatGoogleGenerativeAI
from langchain_openai import AzureChatOpenAI, ChatOpenAI
from openai import AzureOpenAI, OpenAI

BASE_URL, KEY, MODEL = (os.environ[name] for name in ("BASE_URL", "KEY", "MODEL"))
printing = threading.Lock()


def tell(what):
    with printing:
        print(json.dumps(what, default=str), flush=True)


def failure(e):
    """What an exception tells: its class and those it derives from, and the error of the answer."""
    return {
        "classes": [c.__name__ for c in type(e).__mro__],
        "status": getattr(e, "status_code", None) or (e.code if isinstance(getattr(e, "code", None), int) else 0),
        "code": str(getattr(e, "code", None) or ""),
        "type": str(getattr(e, "type", None) or ""),
        "message": str(e),
        "error": getattr(e, "body", None) or getattr(e, "details", None),
    }


class OpenAIChat:
    model = MODEL
    client = OpenAI(base_url=BASE_URL + "/v1", api_key=KEY)

    def ask(self, text, **more):
        return self.client.chat.completions.create(model=self.model, messages=[{"role": "user", "content": text}], **more)

    def plain(self, text):
        return self.ask(text).choices[0].message.content

    def stream(self, text):
        for chunk in self.ask(text, stream=True):
            yield chunk.choices[0].delta.content if chunk.choices else ""


class AzureChat(OpenAIChat):
    model = "gpt-4o"  # the deployment decides
    client = AzureOpenAI(azure_endpoint=BASE_URL, api_version="2024-10-21", azure_deployment=MODEL, api_key=KEY)


class OpenAIResponses:
    def plain(self, text):
        return OpenAIChat.client.responses.create(model=MODEL, input=text).output_text

    def stream(self, text):
        for event in OpenAIChat.client.responses.create(model=MODEL, input=text, stream=True):
            yield event.delta if event.type == "response.output_text.delta" else ""


class AnthropicMessages:
    client = Anthropic(base_url=BASE_URL, api_key=KEY)

    def ask(self, text, **more):
        return self.client.messages.create(model=MODEL, max_tokens=4000, messages=[{"role": "user", "content": text}], **more)

    def plain(self, text):
        return self.ask(text).content[0].text

    def stream(self, text):
        for event in self.ask(text, stream=True):
            yield event.delta.text if event.type == "content_block_delta" else ""


class GeminiGenerate:
    client = genai.Client(api_key=KEY, http_options={"base_url": BASE_URL})

    def plain(self, text):
        return self.client.models.generate_content(model=MODEL, contents=text).text

    def stream(self, text):
        for chunk in self.client.models.generate_content_stream(model=MODEL, contents=text):
            yield chunk.text


class GeminiInteractions(GeminiGenerate):
    def plain(self, text):
        return self.client.interactions.create(model=MODEL, input=text).output_text

    def stream(self, text):
        error = None
        try:
            for event in self.client.interactions.create(model=MODEL, input=text, stream=True):
                if event.event_type == "error":
                    error = event.error.message
                yield event.delta.text if event.event_type == "step.delta" and event.delta.type == "text" else ""
        except Exception as e:
            e.body = getattr(e, "body", None) or error  # the client hands out an error as an event and fails after it
            raise


class LangChain:
    def __init__(self, model):
        self.model = model

    def plain(self, text):
        return self.model.invoke(text).text

    def stream(self, text):
        for chunk in self.model.stream(text):
            yield chunk.text


clients = {
    "openai chat": OpenAIChat(),
    "openai responses": OpenAIResponses(),
    "azure chat": AzureChat(),
    "anthropic messages": AnthropicMessages(),
    "gemini generate": GeminiGenerate(),
    "gemini interactions": GeminiInteractions(),
    "langchain openai": LangChain(ChatOpenAI(base_url=BASE_URL + "/v1", api_key=KEY, model=MODEL)),
    "langchain azure": LangChain(AzureChatOpenAI(azure_endpoint=BASE_URL, api_version="2024-10-21", azure_deployment=MODEL, api_key=KEY)),
    "langchain anthropic": LangChain(ChatAnthropic(base_url=BASE_URL, api_key=KEY, model=MODEL, max_tokens=4000)),
    "langchain gemini": LangChain(ChatGoogleGenerativeAI(base_url=BASE_URL, google_api_key=KEY, model=MODEL, max_retries=1)),
}


def check(name, run):
    """Tells what run put into its dictionary, and how it failed."""
    seen = {"check": name, "text": "", "events": 0}
    try:
        run(seen)
    except Exception as e:
        seen["failed"] = failure(e)
    tell(seen)


def plain(client, text):
    def run(seen):
        seen["text"] = client.plain(text)

    return run


def stream(client, text, began=lambda: None):
    def run(seen):
        try:
            for piece in client.stream(text):
                seen["events"] += 1
                seen["text"] += piece or ""
                if seen["text"]:
                    began()
        finally:
            began()

    return run


def suite():
    say = 'sim: text="Quietly, the tide comes in."'
    for name, client in clients.items():
        check(name, plain(client, say))
        check(name + " stream", stream(client, say))


def cut():
    running, said = [], []
    for name, client in clients.items():
        began = threading.Event()
        said.append(began)
        running.append(threading.Thread(target=check, args=(name + " stream", stream(client, "sim: tokens=100000 interval=20ms", began.set))))
        running.append(threading.Thread(target=check, args=(name, plain(client, "sim: tokens=900 interval=1s"))))
    for thread in running:
        thread.start()
    for began in said:
        began.wait()
    tell({"ready": {"streams": len(clients), "plain": len(clients)}})
    for thread in running:
        thread.join()


def refused():
    for name, client in clients.items():
        check(name, plain(client, "hello"))
        check(name + " stream", stream(client, "hello"))


for word in sys.argv[1:] or ["suite"]:
    {"suite": suite, "cut": cut, "refused": refused}[word]()
    tell({"done": word})
