"""Streams one chat a second with OpenAI's SDK, and prints a line when a stream begins and ends.

Usage: steady_streams.py BASE_URL SECONDS KEY...
"""

import itertools
import sys
import threading
import time

import openai

# It is longer than the interval of Andon's keep-alives, so it can fire only after they have stopped.
READ_TIMEOUT = 20


def stream_chat(client: openai.OpenAI) -> None:
    has_content = False
    try:
        messages = [{"role": "user", "content": "Count from 1 to 100."}]
        for chunk in client.chat.completions.create(model="smol", messages=messages, max_tokens=12, stream=True):
            if not has_content and chunk.choices and chunk.choices[0].delta.content:
                has_content = True
                report("began")
        report("served")
    except Exception as error:  # The SDK passes on its HTTP library's errors in the middle of a stream.
        report(f"{'stalled' if has_content else 'waited'} {type(error).__name__}")


def report(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def main() -> None:
    base_url, seconds, *keys = sys.argv[1:]
    clients = [openai.OpenAI(base_url=base_url, api_key=key, timeout=READ_TIMEOUT, max_retries=0) for key in keys]
    for client in itertools.islice(itertools.cycle(clients), int(seconds)):
        threading.Thread(target=stream_chat, args=(client,)).start()
        time.sleep(1)


if __name__ == "__main__":
    main()
