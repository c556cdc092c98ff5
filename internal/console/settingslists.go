package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
	named "andon/internal/lib/list"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func callerListRoutes() []route {
	return []route{
		{"GET /settings/lists", withoutResult((*visit).showCallerLists)},
		{"POST /settings/lists", (*visit).createCallerList},
		{"POST /settings/lists/{name}", (*visit).editCallerList},
	}
}

// callerListTypes names the types of lists, by their dimension in the API.
var callerListTypes = map[string]string{
	"users": "Users", "orgs": "Organizations", "keys": "API keys", "ips": "IP addresses", "attributes": "Attributes", "tiers": "Tiers",
}

// callerListsData is the page of lists.
type callerListsData struct {
	settingsResult
	searchedRows[api.List]
	Selected *api.List
	Answers  []api.ListHas // the result of Check
	Types    map[string]string
	Ask      *whomToAsk
}

// Behind returns the gateways that are not known to use the current version of a list.
func (*callerListsData) Behind(list api.List) (names []string) {
	for _, p := range list.Points {
		if p.State != "held" || p.Stale {
			names = append(names, p.Name)
		}
	}
	return names
}

func (v *visit) showCallerLists(result settingsResult) error { return v.showListAnswers(result, nil) }

func (v *visit) showListAnswers(result settingsResult, answers []api.ListHas) error {
	all, err := fetch(v, ops.Call(ops.ListLists))
	if err != nil {
		return err
	}
	d := &callerListsData{settingsResult: result, Answers: answers, Types: callerListTypes, Ask: v.askUnlessAllowed(ops.PutList.Spec)}
	d.searchedRows = searchRows(v, "/settings/lists", "List", all.Lists, func(l api.List) string { return l.Name })
	name := cmp.Or(v.r.PathValue("name"), v.r.FormValue("name"))
	if i := slices.IndexFunc(all.Lists, func(l api.List) bool { return l.Name == name }); i >= 0 {
		d.Selected = &all.Lists[i]
	}
	return v.show("settings-lists", "settings", "Lists", d)
}

func (v *visit) createCallerList() error {
	name := v.trimmedField("name")
	lines := v.splitField("entries", "\n")
	if i := named.FindIDWithText(v.trimmedField("dimension"), lines); i >= 0 {
		return v.rejectSettingsForm("create", problem("invalid_field", strconv.Quote(api.Short(lines[i]))+" looks like an ID with other text, and would match no caller. "+
			"Remove the other text. If the name really contains a space, create the list without it, and then add it."), v.showCallerLists)
	}
	list, err := fetch(v, ops.Call(ops.GetList, name))
	if err == nil { // PUT would replace its entries
		err = problem("invalid_field", "A list with this name already exists. Choose another name, or add the entries to that list.")
	} else if hasStatus(err, http.StatusNotFound) {
		entries := strings.NewReader(strings.Join(lines, "\n") + "\n")
		request := ops.Upload(ops.PutList, client.Upload{Body: entries, Size: entries.Size()}, name).
			With("dimension", v.trimmedField("dimension")).
			With("reason", v.trimmedField("reason")).
			With("format", "lines")
		list, err = send(v, request)
	}
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showCallerLists)
	}
	return v.showCallerLists(settingsResult{Done: "List " + list.Name + " was created.", Warnings: list.Warnings})
}

func (v *visit) editCallerList() error {
	name := v.r.PathValue("name")
	switch v.trimmedField("do") {
	case "check":
		question := api.ListAsk{Entries: v.splitField("entries", "\n")}
		answer, err := send(v, ops.Send(ops.HasListEntries, question, name))
		if err != nil {
			return v.rejectSettingsForm("edit", err, v.showCallerLists)
		}
		return v.showListAnswers(settingsResult{Act: "edit", Values: v.r.PostForm}, answer.Entries)
	case "add":
		return v.changeListEntries(ops.AddListEntries, name, "Entries added to")
	case "remove":
		return v.changeListEntries(ops.RemoveListEntries, name, "Entries removed from")
	case "delete":
		_, err := send(v, ops.Call(ops.RemoveList, name).With("reason", v.trimmedField("reason")))
		if err != nil {
			return v.rejectSettingsForm("delete", err, v.showCallerLists)
		}
		return v.showCallerLists(settingsResult{Done: "List " + name + " was deleted."})
	}
	return problem("invalid_field", "Choose Check, Add or Remove.")
}

// changeListEntries adds or removes the form's entries. label begins the sentence that reports the result.
func (v *visit) changeListEntries(op ops.Op[api.ListEdit, api.List], name, label string) error {
	edit := api.ListEdit{Entries: v.splitField("entries", "\n"), Reason: v.trimmedField("reason")}
	list, err := send(v, ops.Send(op, edit, name))
	if err != nil {
		return v.rejectSettingsForm("edit", err, v.showCallerLists)
	}
	counts := words.Number(whole(list.Changed)) + " of " + words.Number(int64(len(edit.Entries)))
	return v.showCallerLists(settingsResult{Done: label + " " + name + ": " + counts + ".", Warnings: list.Warnings})
}
