// Package interactions reads and writes the Interactions API of Gemini: requests to a model or
// an agent by POST /interactions, the answer as one object or as a stream of steps, and
// errors.
//
// Package gemini matches the routes and calls this package for them. It fulfils the contract
// of wire.Wire. The API has one spelling for each member, snake case; a body with another
// spelling is refused. This package has no state, does no I/O and is safe for concurrent use.
package interactions

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
)

// API is the stable name of the routes.
const API = "gemini.interactions"

// errorCodes are the API's error codes.
var errorCodes = wire.ErrorTypes{Client: "invalid_request", Server: "api_error", ByStatus: map[int]string{
	401: "authentication",
	403: "permission_denied",
	404: "not_found",
	409: "aborted",
	410: "failed_precondition",
	422: "failed_precondition",
	429: "rate_limit_exceeded",
	451: "permission_denied",
	501: "unimplemented", // Google's name for this status
	503: "service_unavailable",
	504: "deadline_exceeded",
}}

// code returns the API's code for an error of Andon.
func code(p *wire.Problem) string {
	if p.Status == 404 && p.Code == "model_not_found" {
		return p.Code
	}
	return errorCodes.For(p.Status)
}

// AppendError appends the body of a refusal: an error object whose code is a word. Andon's
// stable code is in andon_code.
func AppendError(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, '{')
	return append(appendObject(dst, p), '}')
}

func appendObject(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, `"error":{"code":"`...)
	dst = append(dst, code(p)...)
	dst = append(dst, `","message":`...)
	dst = wire.AppendString(dst, p.Message())
	if p.Param != "" {
		dst = append(dst, `,"param":`...)
		dst = wire.AppendBounded(dst, p.Param, 256)
	}
	return append(p.AppendMembers(dst, "andon_code", false), '}')
}

// AppendStreamEnd appends the API's own event of type error. Its SDKs pass it on like any
// other event and do not raise an error, so the connection has to be closed after it
// (wire.Route.Breaks).
func AppendStreamEnd(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, "event: error\ndata: {\"event_type\":\"error\","...)
	dst = appendObject(dst, p)
	return append(dst, "}\n\n"...)
}

// toolOf returns the features of a step, or of an offered tool, by its type; 0 if it is not a
// tool. An unknown type may belong to any tool.
func toolOf(typ string) correction.Features {
	const tools = correction.Tools
	kind := typ
	for _, end := range [...]string{"_call", "_result"} {
		kind = strings.TrimSuffix(kind, end)
	}
	switch kind {
	case "", "user_input", "system_input", "model_output", "thought", "text", "image", "audio", "video", "document",
		"processing": // of media in the request
		return 0
	case "function", "tool_search":
		return tools | correction.FunctionTools
	case "google_search", "url_context", "google_maps":
		return tools | correction.WebSearch
	case "code_execution":
		return tools | correction.CodeExecution
	case "computer_use":
		return tools | correction.ComputerUse
	case "file_search":
		return tools | correction.FileSearch
	case "retrieval":
		return tools | correction.FileSearch | correction.WebSearch
	case "mcp_server", "mcp_server_tool":
		return tools | correction.MCP
	}
	return wire.AllTools
}

// named returns the name of this type of tool in a scope, which is the same as on the other
// wires.
func named(typ string) string {
	kind := strings.TrimSuffix(strings.TrimSuffix(typ, "_call"), "_result")
	if kind == "mcp_server" || kind == "mcp_server_tool" {
		return "mcp"
	}
	return kind
}
