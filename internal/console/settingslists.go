package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
	named "andon/internal/lib/list"
)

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
	all, err := get[api.ListList](v, "/lists")
	if err != nil {
		return err
	}
	d := &callerListsData{settingsResult: result, Answers: answers, Types: callerListTypes, Ask: v.whoMayInstead("responder", "commander")}
	d.searchedRows = searchRows(v, "/settings/lists", "List", all.Lists, func(l api.List) string { return l.Name })
	name := cmp.Or(v.r.PathValue("name"), v.r.FormValue("name"))
	if i := slices.IndexFunc(all.Lists, func(l api.List) bool { return l.Name == name }); i >= 0 {
		d.Selected = &all.Lists[i]
	}
	return v.show("settings-lists", "settings", "Lists", d)
}

func (v *visit) createCallerList() error {
	path := "/lists/" + url.PathEscape(v.trimmedField("name"))
	lines := v.splitField("entries", "\n")
	if i := named.FindIDWithText(v.trimmedField("dimension"), lines); i >= 0 {
		return v.rejectSettingsForm("create", problem("invalid_field", strconv.Quote(api.Short(lines[i]))+" looks like an ID with other text, and would match no caller. "+
			"Remove the other text. If the name really contains a space, create the list without it, and then add it."), v.showCallerLists)
	}
	list, err := get[api.List](v, path)
	if err == nil { // PUT would replace its entries
		err = problem("invalid_field", "A list with this name already exists. Choose another name, or add the entries to that list.")
	} else if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusNotFound {
		query := url.Values{"dimension": {v.trimmedField("dimension")}, "reason": {v.trimmedField("reason")}, "format": {"lines"}}
		entries := strings.NewReader(strings.Join(lines, "\n") + "\n")
		list, err = client.Call[api.List](v.r.Context(), v.client(), http.MethodPut, path+"?"+query.Encode(), client.Upload{Body: entries, Size: entries.Size()})
	}
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showCallerLists)
	}
	return v.showCallerLists(settingsResult{Done: "List " + list.Name + " was created.", Warnings: list.Warnings})
}

func (v *visit) editCallerList() error {
	name, entries := v.r.PathValue("name"), v.splitField("entries", "\n")
	path := "/lists/" + url.PathEscape(name)
	switch do := v.trimmedField("do"); do {
	case "check":
		answer, err := post[api.ListAnswer](v, path+"/has", api.ListAsk{Entries: entries})
		if err != nil {
			return v.rejectSettingsForm("edit", err, v.showCallerLists)
		}
		return v.showListAnswers(settingsResult{incidentForm: incidentForm{Act: "edit", Values: v.r.PostForm}}, answer.Entries)
	case "add", "remove":
		list, err := post[api.List](v, path+"/"+do, api.ListEdit{Entries: entries, Reason: v.trimmedField("reason")})
		if err != nil {
			return v.rejectSettingsForm("edit", err, v.showCallerLists)
		}
		change := map[string]string{"add": "added to ", "remove": "removed from "}[do]
		done := "Entries " + change + name + ": " + number(whole(list.Changed)) + " of " + number(int64(len(entries))) + "."
		return v.showCallerLists(settingsResult{Done: done, Warnings: list.Warnings})
	case "delete":
		if err := v.deleteWithReason(path, nil); err != nil {
			return v.rejectSettingsForm("delete", err, v.showCallerLists)
		}
		return v.showCallerLists(settingsResult{Done: "List " + name + " was deleted."})
	}
	return problem("invalid_field", "Choose Check, Add or Remove.")
}
