"""Serves a BERT classifier in Hugging Face's format. Usage: classifier.py MODEL_FOLDER PORT

Like some real servers, it drops everything after 512 tokens, and returns only the best label unless asked for more.
"""
import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

import numpy as np
from safetensors.numpy import load_file
from tokenizers import BertWordPieceTokenizer

folder, port = sys.argv[1:]
weights = {name.removeprefix("bert."): w for name, w in load_file(folder + "/model.safetensors").items()}
labels = json.load(open(folder + "/config.json"))["id2label"]
tokenizer = BertWordPieceTokenizer(folder + "/vocab.txt")
tokenizer.enable_truncation(512)


def project(x, name):
    return x @ weights[name + ".weight"].T + weights[name + ".bias"]


def normalize(x, name):
    x = (x - x.mean(-1, keepdims=True)) / np.sqrt(x.var(-1, keepdims=True) + 1e-12)
    return x * weights[name + ".LayerNorm.weight"] + weights[name + ".LayerNorm.bias"]


def classify(text):
    ids = tokenizer.encode(text).ids
    words, positions, types = (weights[f"embeddings.{kind}_embeddings.weight"] for kind in ("word", "position", "token_type"))
    x = normalize(words[ids] + positions[: len(ids)] + types[0], "embeddings")
    for layer in (f"encoder.layer.{i}." for i in range(12)):
        q, k, v = (project(x, layer + "attention.self." + n).reshape(-1, 12, 64).swapaxes(0, 1) for n in ("query", "key", "value"))
        a = q @ k.swapaxes(1, 2) / 8
        a = np.exp(a - a.max(-1, keepdims=True))
        a = (a / a.sum(-1, keepdims=True) @ v).swapaxes(0, 1).reshape(x.shape)
        x = normalize(x + project(a, layer + "attention.output.dense"), layer + "attention.output")
        h = project(x, layer + "intermediate.dense")
        h = h / 2 * (1 + np.tanh(0.7978846 * (h + 0.044715 * h * h * h)))
        x = normalize(x + project(h, layer + "output.dense"), layer + "output")
    scores = 1 / (1 + np.exp(-project(np.tanh(project(x[0], "pooler.dense")), "classifier")))
    return [{"label": labels[str(i)], "score": float(scores[i])} for i in np.argsort(-scores)]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        scores = classify(request["inputs"])[: request.get("parameters", {}).get("top_k", 1)]
        self.do_GET()
        self.wfile.write(json.dumps(scores).encode())


HTTPServer(("127.0.0.1", int(port)), Handler).serve_forever()
