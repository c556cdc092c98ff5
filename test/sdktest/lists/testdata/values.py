"""Prints the finish reasons, error codes and tool types of the Python SDKs in a folder, as "list value" on each line.

It parses the SDKs' source instead of importing it, so it runs none of their code and needs none of their dependencies.
"""

import ast
import functools
import gzip
import json
import pathlib
import sys

ROOT = pathlib.Path(sys.argv[1])

# Each source is a module, a type in it, and optionally a field of that type. A union has the values of all its members.
SOURCES = {
    "openai.finish_reason": [
        "openai.types.chat.chat_completion Choice finish_reason",
        "openai.types.chat.chat_completion_chunk Choice finish_reason",
        "openai.types.completion_choice CompletionChoice finish_reason",
    ],
    "openai.incomplete_reason": [
        "openai.types.responses.response IncompleteDetails reason",
        "openai.types.beta.beta_response IncompleteDetails reason",
    ],
    "openai.error_code": [
        "openai.types.responses.response_error ResponseError code",
        "openai.types.beta.beta_response_error BetaResponseError code",
        "openai.types.beta.session_turn_error SessionTurnError code",
    ],
    "openai.tool": [
        "openai.types.responses.tool_param ToolParam type",
        "openai.types.beta.beta_tool_param BetaToolParam type",
        "openai.types.chat.chat_completion_tool_union_param ChatCompletionToolUnionParam type",
    ],
    "openai.output_item": [
        "openai.types.responses.response_output_item ResponseOutputItem type",
        "openai.types.beta.beta_response_output_item BetaResponseOutputItem type",
    ],
    "openai.input_item": [
        "openai.types.responses.response_input_item_param ResponseInputItemParam type",
        "openai.types.beta.beta_response_input_item_param BetaResponseInputItemParam type",
    ],
    "anthropic.stop_reason": [
        "anthropic.types.stop_reason StopReason",
        "anthropic.types.beta.beta_stop_reason BetaStopReason",
    ],
    "anthropic.error_type": ["anthropic.types.shared.error_type ErrorType"],
    "anthropic.tool": [
        "anthropic.types.tool_union_param ToolUnionParam type",
        "anthropic.types.beta.beta_tool_union_param BetaToolUnionParam type",
    ],
    "anthropic.block": [
        "anthropic.types.content_block ContentBlock type",
        "anthropic.types.beta.beta_content_block BetaContentBlock type",
    ],
    "anthropic.server_tool": [
        "anthropic.types.server_tool_use_block ServerToolUseBlock name",
        "anthropic.types.beta.beta_server_tool_use_block BetaServerToolUseBlock name",
    ],
    "gemini.finish_reason": ["google.genai.types FinishReason"],
    "gemini.block_reason": ["google.genai.types BlockedReason"],
    "gemini.interaction_status": ["google.genai._gaos.types.interactions.interaction InteractionStatus"],
    "gemini.interaction_tool": ["google.genai._gaos.types.interactions.tool ToolParam type"],
    "gemini.interaction_step": ["google.genai._gaos.types.interactions.step StepParam type"],
}


@functools.cache
def read_definitions(module):
    """Maps each name in a module to its class, to its value, or to the module and name from which it is imported."""
    path = ROOT / (module.replace(".", "/") + ".py")
    if not path.exists():
        return {}
    definitions = {}
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        if isinstance(node, ast.ClassDef):
            definitions[node.name] = node
        elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
            definitions[node.targets[0].id] = node.value
        elif isinstance(node, ast.AnnAssign):
            definitions[node.target.id] = node.value
        elif isinstance(node, ast.ImportFrom) and node.level > 0 and node.module:
            source = ".".join(module.split(".")[: -node.level] + [node.module])
            for name in node.names:
                definitions[name.asname or name.name] = (source, name.name)
    return definitions


def list_fields(class_node):
    return {node.target.id: node.annotation for node in class_node.body if isinstance(node, ast.AnnAssign)}


def resolve(module, name, field):
    """Returns the literal values of a named type, or of one of its fields."""
    node = read_definitions(module).get(name)
    if node is None:
        return []
    if isinstance(node, tuple):
        return resolve(*node, field)
    if not isinstance(node, ast.ClassDef):
        return list_literals(module, node, field)
    if field is None:  # The class is an enumeration.
        return [member.value.value for member in node.body if isinstance(member, ast.Assign)]
    if field in list_fields(node):
        return list_literals(module, list_fields(node)[field], None)
    return [value for base in node.bases for value in list_literals(module, base, field)]


def list_literals(module, node, field):
    """Returns the literal values in a type expression."""
    if isinstance(node, ast.Name):
        return resolve(module, node.id, field)
    if isinstance(node, ast.Call):  # TypeAliasType(name, type), or metadata in Annotated
        return list_literals(module, node.args[1], field) if len(node.args) == 2 else []
    if isinstance(node, ast.Subscript) and getattr(node.value, "id", "") == "Literal":
        return [value.value for value in ast.walk(node.slice) if isinstance(value, ast.Constant)]
    return [value for child in ast.iter_child_nodes(node) for value in list_literals(module, child, field)]


def list_bedrock():
    (path,) = ROOT.glob("botocore/data/bedrock-runtime/*/service-2.json*")
    data = path.read_bytes()
    shapes = json.loads(gzip.decompress(data) if path.suffix == ".gz" else data)["shapes"]
    events = [*shapes["ConverseStreamOutput"]["members"], *shapes["ResponseStream"]["members"]]
    errors = [f"{name}/{shape['error']['httpStatusCode']}" for name, shape in shapes.items() if shape.get("exception")]
    return {
        "bedrock.stop_reason": shapes["StopReason"]["enum"],
        "bedrock.exception": errors,
        "bedrock.stream_exception": [name for name in events if name.endswith("Exception")],
        "bedrock.tool": list(shapes["Tool"]["members"]),
    }


def main():
    lists = list_bedrock()
    lists["gemini.tool"] = list(list_fields(read_definitions("google.genai.types")["Tool"]))
    for name, sources in SOURCES.items():
        for source in sources:
            module, type_name, field = (source.split() + [None])[:3]
            values = resolve(module, type_name, field)
            if not values:
                sys.exit(f"The SDK has no values for {source}. Find the type's new name, and update SOURCES in values.py.")
            lists.setdefault(name, []).extend(values)
    for name, values in lists.items():
        for value in sorted(set(values)):
            print(name, value)


main()
