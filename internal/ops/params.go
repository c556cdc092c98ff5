package ops

import (
	"andon/api"
	"andon/api/openapi"
)

// Param is a parameter in the path, the query or a header. A route refuses query parameters that it does not declare.
type Param = openapi.Param

// inPath describes a parameter in the path.
func inPath(name, description string) Param {
	return Param{Name: name, In: "path", Text: description}
}

// query declares an optional query parameter with one short line of text, or with one of the allowed values.
func query(name, description string, allowed ...string) Param {
	return Param{Name: name, In: "query", Text: description, OneOf: allowed}
}

// text declares an optional query parameter that can contain any characters.
func text(name, description string, maxBytes int) Param {
	return Param{Name: name, In: "query", Text: description, Max: maxBytes}
}

// flag declares a query parameter that is either true or left out.
func flag(name, description string) Param {
	return Param{Name: name, In: "query", Text: description, Type: "boolean"}
}

// number declares an optional query parameter with a whole number. If both limits are 0, it has none.
func number(name, description string, lowest, highest int) Param {
	return Param{Name: name, In: "query", Text: description, Type: "integer", Min: lowest, Max: highest}
}

// Parameters that operations of several subjects share.
var (
	pageSize50         = number("limit", "page size, default 50", 1, 500)
	optionalReason     = text("reason", "reason for the change, recorded in the audit log", api.MaxReason)
	approvalID         = inPath("id", "ID of the approval request, such as a-1")
	requiredReason     = Param{Name: "reason", In: "query", Text: "reason for the change, recorded in the audit log", Required: true, Max: api.MaxReason}
	previewBreakGlass  = flag("break_glass", "true: preview the command with break_glass")
	afterCursor        = query("after", "page cursor: the after value from the previous page")
	gatewayName        = inPath("name", "name of the gateway")
	pageSize100        = number("limit", "page size, default 100", 1, 500)
	playbookPageSize   = number("limit", "The page size (default 50)", 1, 500)
	drillPageSize      = number("limit", "page size; default 50", 1, 500)
	ownerFilter        = query("operator", "ID of an operator, or all (administrators only)")
	lastIDCursor       = query("after", "ID of the last item on the previous page")
	tokenID            = inPath("id", "ID of the token")
	modelFilter        = query("model", "filter by model")
	orgFilter          = query("org", "filter by organization")
	exerciseFilter     = query("exercise", "true: only exercises; false: no exercises", "true", "false")
	nextCursor         = query("after", "page cursor: the next value from the previous page")
	previousPageCursor = query("after", "the \"next\" value from the previous page")
)
