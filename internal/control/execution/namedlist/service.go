// Package namedlist stores the contents of named lists, such as the ids of blocked users,
// and sends them to gateways. A list only takes effect at gateways that have its content.
package namedlist

import (
	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/traffic"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	traffic *traffic.Service
	Store   *contents

	prepared prepared
	names    askedNames

	keyChecks map[string]keyCheck // by name of the list; guarded by Store.reading
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, traffic *traffic.Service) *Service {
	return &Service{Core: c, fleet: fleet, traffic: traffic, Store: newStore(store.Sub(c.Cfg.Store, "lists")), names: askedNames{by: map[string]changedNames{}},
		keyChecks: map[string]keyCheck{}}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/lists", "list.read", c.getLists).
				Doc("listLists", "List all caller lists").Gives(200, api.ListList{}, "The lists"),
			core.Get("/api/v1/lists/{name}", "list.read", c.getList).
				Doc("getList", "Get a caller list and its status on each gateway").In("name", "name of the list").Gives(200, api.List{}),
			core.Put("/api/v1/lists/{name}", "list.put", c.putList).
				Doc("putList", "Create or replace a caller list").In("name", "name of the list").
				Query("dimension", "kind of entries in the list; required for a new list", "users", "orgs", "keys", "ips", "attributes", "tiers").
				With(openapi.Param{Name: "reason", In: "query", Text: "reason for the audit log; required here or in the Reason header", Max: api.MaxReason}).
				Query("column", "table column that contains the entries: a header name, a number starting at 1, or all. By default, Andon chooses the column if the header is unambiguous").
				Query("format", "auto rejects a file that looks like a table without an obvious column. lines loads every line as one entry, even if it starts with #. By default, ambiguous lines are loaded as written, with warnings", "auto", "lines").
				Flag("confirm", "if true, allow the upload to remove half or more of a list that corrections use. Otherwise, such an upload fails with list_shrinks").
				Flag("keep_removed", "if true, skip entries that an operator removed manually").
				Flag("drop_added", "if true, also remove manually added entries that are not in the file").
				Takes(openapi.Raw{Type: "text/plain", Text: "One entry per line, or a table separated by commas, semicolons or tabs. Empty lines and lines that start with # are skipped. Use UTF-8, or UTF-16 with a byte-order mark. The limits are 20 million entries, 512 bytes per entry and 2 GiB in total."}).
				Gives(200, api.List{}, "The replaced or unchanged list").Gives(201, api.List{}, "The new list").MayWait(),
			core.Delete("/api/v1/lists/{name}", "list.remove", c.deleteList).
				Doc("removeList", "Delete a caller list that no correction uses").In("name", "name of the list").
				With(openapi.Param{Name: "reason", In: "query", Text: "reason for the audit log; required here or in the Reason header", Max: api.MaxReason}).Gives(204, nil, "The list was deleted"),
			core.PostBody("/api/v1/lists/{name}/add", "list.add", c.postListAdd).For("list.put").
				Doc("addListEntries", "Add entries to a caller list").In("name", "name of the list").
				Gives(200, api.List{}, "The updated list. The field changed is the number of entries added").MayWait(),
			core.PostBody("/api/v1/lists/{name}/remove", "list.remove_entries", c.postListRemove).For("list.put").
				Doc("removeListEntries", "Remove entries from a caller list", "Andon removes every spelling of a user that it finds, including the user's pseudonym.").In("name", "name of the list").
				Gives(200, api.List{}, "The updated list. The field changed is the number of entries removed").MayWait(),
			core.PostBody("/api/v1/lists/{name}/has", "", c.postListHas).For("list.read").
				Doc("hasListEntries", "Check whether entries are on a caller list, using the same matching as gateways").In("name", "name of the list").
				Gives(200, api.ListAnswer{}, "The result for each entry"),
		},
		Actions: map[string]core.Action{"list": core.TypedAction(c.doList)},
		Current: map[string]core.Current{"list": c.listNow},
		Bus: map[string]func(bus.Msg){
			order.SubjectList: c.onList,
		},
	}
}
