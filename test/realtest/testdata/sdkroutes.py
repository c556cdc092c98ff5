"""Prints "SDK METHOD PATH" for each HTTP request that the providers' SDKs in a folder can send.

It reads their source and imports nothing. Each parameter of a path becomes {}.
"""

import ast
import pathlib
import re
import sys

VERBS = {"_get": "GET", "_get_api_list": "GET", "_post": "POST", "_put": "PUT", "_patch": "PATCH", "_delete": "DELETE"}

# In google-genai, a parameter of a path can be a resource's whole name. These are its values, by module.
RESOURCES = {
    "model": "models/{}",
    "models_url": "models",
    "file_search_store_name": "fileSearchStores/{}",
    "parent": "fileSearchStores/{}",
    "operationName": "models/{}/operations/{}",
    "resourceName": "models/{}",
    "caches.name": "cachedContents/{}",
    "documents.name": "fileSearchStores/{}/documents/{}",
    "file_search_stores.name": "fileSearchStores/{}",
    "models.name": "tunedModels/{}",
    "tunings.name": "tunedModels/{}",
    "tunings.parent": "projects/{}/locations/{}",
}


def nodes(tree, kind):
    return (node for node in ast.walk(tree) if isinstance(node, kind))


def parse_files(folder, pattern):
    return ((file.stem, ast.parse(file.read_text())) for file in sorted(folder.glob(pattern)))


def read_path(node):
    """Returns the path in a string, an f-string, path_template(...) or "...".format_map(...); None in other code."""
    if isinstance(node, ast.Constant):
        return node.value
    if isinstance(node, ast.JoinedStr):
        return "".join(part.value if isinstance(part, ast.Constant) else "{}" for part in node.values)
    if isinstance(node, ast.Call):
        return read_path(node.func.value if isinstance(node.func, ast.Attribute) else node.args[0])
    if isinstance(node, ast.IfExp):
        return read_path(node.body)
    return None


def list_stainless(folder, root):
    """Lists the routes of openai or anthropic, whose resources call self._post(path) and the like."""
    for module, tree in parse_files(folder, "resources/**/*.py"):
        for call in nodes(tree, ast.Call):
            if method := VERBS.get(getattr(call.func, "attr", "")):
                named = {keyword.arg: keyword.value for keyword in call.keywords}
                if path := read_path(call.args[0]):
                    yield named["method"].value.upper() if "method" in named else method, root + path
                elif "results_url" not in ast.unparse(call.args[0]):  # The provider's response supplies that URL.
                    sys.exit(f"{module}: cannot read the path of {ast.unparse(call)[:100]}")


def list_gemini(folder):
    """Lists the routes of google-genai, including those that it uses only for Vertex AI."""
    for _, tree in parse_files(folder, "_gaos/*.py"):
        for call in nodes(tree, ast.Call):
            named = {keyword.arg: read_path(keyword.value) for keyword in call.keywords if keyword.arg in ("method", "path")}
            if named.get("method") and named.get("path"):
                yield named["method"], named["path"].replace("{api_version}", "v1beta")
    for module, tree in parse_files(folder, "[a-z]*.py"):
        for function in nodes(tree, ast.FunctionDef):
            sends = [c for c in nodes(function, ast.Call) if getattr(c.func, "attr", "") in ("request", "request_streamed")]
            paths = [read_path(a.value) for a in nodes(function, ast.Assign) if ast.unparse(a.targets[0]) == "path"]
            for path in paths if sends else []:
                if path and not path.startswith("{}"):  # That form only appends the query.
                    path = "tunedModels/{}" if path == "{model}" else path  # Only a tuned model can be updated.
                    path = re.sub(r"{+api_version}+", "v1beta", path)
                    path = re.sub(r"{(\w+)}", lambda m: RESOURCES.get(f"{module}.{m[1]}", RESOURCES.get(m[1], "{}")), path)
                    yield sends[0].args[0].value.upper(), ("/" if path.startswith("upload/") else "/v1beta/") + path


packages = pathlib.Path(sys.argv[1])
for sdk, routes in {
    "openai": list_stainless(packages / "openai", "/v1"),
    "anthropic": list_stainless(packages / "anthropic", ""),
    "google-genai": list_gemini(packages / "google" / "genai"),
}.items():
    for method, path in sorted({(method, re.sub(r"{.*?}", "{}", path.partition("?")[0])) for method, path in routes}):
        print(sdk, method, path)
