package ops

import (
	"net/http"

	"andon/api"
	"andon/api/openapi"
	"andon/authority"
)

// Named lists of callers.

// MaxListBytes limits the upload of a list.
const MaxListBytes = 2 << 30

var (
	mayReadLists = allow("list.read", authority.All)
	MayEditLists = allow("list.put", Actors)
)

var (
	listName   = inPath("name", "name of the list")
	listReason = text("reason", "reason for the audit log; required here or in the Reason header", api.MaxReason)
)

var ListLists = declare[None, api.ListList](Spec{
	Route:      "GET /lists",
	ID:         "listLists",
	Summary:    "List all caller lists",
	Permission: mayReadLists,
	Returns:    "The lists",
})

var GetList = declare[None, api.List](Spec{
	Route:      "GET /lists/{name}",
	ID:         "getList",
	Summary:    "Get a caller list and its status on each gateway",
	Permission: mayReadLists,
	Params:     []Param{listName},
})

var PutList = declare[Raw, api.List](Spec{
	Route:      "PUT /lists/{name}",
	ID:         "putList",
	Summary:    "Create or replace a caller list",
	Permission: MayEditLists,
	Params: []Param{
		listName,
		query("dimension", "kind of entries in the list; required for a new list", "users", "orgs", "keys", "ips", "attributes", "tiers"),
		listReason,
		query("column", "table column that contains the entries: a header name, a number starting at 1, or all. By default, Andon chooses the column if the header is unambiguous"),
		query("format", "auto rejects a file that looks like a table without an obvious column. lines loads every line as one entry, even if it starts with #. By default, ambiguous lines are loaded as written, with warnings", "auto", "lines"),
		flag("confirm", "if true, allow the upload to remove half or more of a list that corrections use. Otherwise, such an upload fails with list_shrinks"),
		flag("keep_removed", "if true, skip entries that an operator removed manually"),
		flag("drop_added", "if true, also remove manually added entries that are not in the file"),
	},
	AcceptsWait:      true,
	Upload:           &openapi.Raw{Type: "text/plain", Text: "One entry per line, or a table separated by commas, semicolons or tabs. Empty lines and lines that start with # are skipped. Use UTF-8, or UTF-16 with a byte-order mark. The limits are 20 million entries, 512 bytes per entry and 2 GiB in total."},
	MaxBody:          MaxListBytes,
	Returns:          "The replaced or unchanged list",
	MayNeedApprovals: true,
	Responses: []Response{
		{Status: http.StatusCreated, Body: api.List{}, Text: "The new list"},
	},
})

var RemoveList = declare[None, None](Spec{
	Route:       "DELETE /lists/{name}",
	ID:          "removeList",
	Summary:     "Delete a caller list that no correction uses",
	Permission:  allow("list.remove", Actors),
	Params:      []Param{listName, listReason},
	AcceptsWait: true,
	Returns:     "The list was deleted",
})

var AddListEntries = declare[api.ListEdit, api.List](Spec{
	Route:            "POST /lists/{name}/add",
	ID:               "addListEntries",
	Summary:          "Add entries to a caller list",
	Permission:       MayEditLists,
	Command:          "list.add",
	Params:           []Param{listName},
	AcceptsWait:      true,
	Returns:          "The updated list. The field changed is the number of entries added",
	MayNeedApprovals: true,
})

var RemoveListEntries = declare[api.ListEdit, api.List](Spec{
	Route:            "POST /lists/{name}/remove",
	ID:               "removeListEntries",
	Summary:          "Remove entries from a caller list",
	Details:          "Andon removes every spelling of a user that it finds, including the user's pseudonym.",
	Permission:       MayEditLists,
	Command:          "list.remove_entries",
	Params:           []Param{listName},
	AcceptsWait:      true,
	Returns:          "The updated list. The field changed is the number of entries removed",
	MayNeedApprovals: true,
})

var HasListEntries = declare[api.ListAsk, api.ListAnswer](Spec{
	Route:      "POST /lists/{name}/has",
	ID:         "hasListEntries",
	Summary:    "Check whether entries are on a caller list, using the same matching as gateways",
	Permission: mayReadLists,
	ReadOnly:   true,
	Params:     []Param{listName},
	Returns:    "The result for each entry",
})
