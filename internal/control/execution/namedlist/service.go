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
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	traffic *traffic.Service
	Store   *store

	prepared prepared
	names    askedNames

	keyChecks map[string]keyCheck // by name of the list; guarded by Store.reading
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, traffic *traffic.Service) *Service {
	return &Service{Core: c, fleet: fleet, traffic: traffic, Store: newStore(c.Cfg.Lists), names: askedNames{by: map[string]changedNames{}},
		keyChecks: map[string]keyCheck{}}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/lists", "list.read", c.getLists).
				Doc("listLists", "List the named lists").Gives(200, api.ListList{}, "The lists"),
			core.Get("/api/v1/lists/{name}", "list.read", c.getList).
				Doc("getList", "Get a named list, and which gateways have it").In("name", "of the list").Gives(200, api.List{}),
			core.Put("/api/v1/lists/{name}", "list.put", c.putList).
				Doc("putList", "Create or replace a named list").In("name", "of the list").
				Query("dimension", "kind of entries; required for a new list", "users", "orgs", "keys", "ips", "attributes", "tiers").
				With(openapi.Param{Name: "reason", In: "query", Text: "reason, stored in the ledger; required here or as the header Reason", Max: api.MaxReason}).
				Query("column", "column of a table with the entries: its name in the header, its number from 1, or all. Default: chosen by the header if that is clear").
				Query("format", "auto: refuse a text that looks like a table without a clear column. lines: use every line as one entry, including those that begin with #. Default: use lines as they are, with warnings", "auto", "lines").
				Flag("confirm", "true: allow the removal of half or more of a list that corrections use. Otherwise nothing is changed and the error is list_shrinks").
				Flag("keep_removed", "true: do not add entries again that were removed by hand").
				Flag("drop_added", "true: also remove entries that were added by hand, if the text lacks them").
				Takes(openapi.Raw{Type: "text/plain", Text: "one entry per line, or a table (CSV, or with semicolons or tabs); at most 20 million entries of 512 bytes each; empty lines and those that begin with # are skipped; UTF-8, or UTF-16 with a byte-order mark; up to 2 GiB"}).
				Gives(200, api.List{}, "The replaced or unchanged list").Gives(201, api.List{}, "The new list").MayWait(),
			core.Delete("/api/v1/lists/{name}", "list.remove", c.deleteList).
				Doc("removeList", "Remove a named list that no correction uses").In("name", "of the list").
				With(openapi.Param{Name: "reason", In: "query", Text: "reason, stored in the ledger; required here or as the header Reason", Max: api.MaxReason}).Gives(204, nil, "It was removed"),
			core.PostBody("/api/v1/lists/{name}/add", "list.add", c.postListAdd).For("list.put").
				Doc("addListEntries", "Add entries to a named list").In("name", "of the list").
				Gives(200, api.List{}, "The list after the change; changed is the number of changed entries").MayWait(),
			core.PostBody("/api/v1/lists/{name}/remove", "list.remove_entries", c.postListRemove).For("list.put").
				Doc("removeListEntries", "Remove entries from a named list", "A user is removed in every spelling that is found, by name and by pseudonym.").In("name", "of the list").
				Gives(200, api.List{}, "The list after the change; changed is the number of changed entries").MayWait(),
			core.PostBody("/api/v1/lists/{name}/has", "", c.postListHas).For("list.read").
				Doc("hasListEntries", "Check whether entries are on a named list, compared as gateways do").In("name", "of the list").
				Gives(200, api.ListAnswer{}, "The answer for each entry"),
		},
		Actions: map[string]core.Action{"list": core.TypedAction(c.doList)},
		Current: map[string]core.Current{"list": c.listNow},
		Bus: map[string]func(bus.Msg){
			order.SubjectList: c.onList,
		},
	}
}
