package console

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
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

// maxListForm limits the form that creates a list, with its file. The CLI loads larger files.
const maxListForm = 32 << 20

// createCallerList uploads a file or pasted cells, which the control plane reads as it does for the CLI.
func (v *visit) createCallerList() error {
	upload, err := v.readListUpload()
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showCallerLists)
	}
	name := v.trimmedField("name")
	list, err := fetch(v, ops.Call(ops.GetList, name))
	if err == nil { // PUT would replace its entries
		err = problem("invalid_field", "A list with this name already exists. Choose another name, or add the entries to that list.")
	} else if hasStatus(err, http.StatusNotFound) {
		format := "auto"
		if v.trimmedField("lines") != "" {
			format = "lines"
		}
		request := ops.Upload(ops.PutList, upload, name).
			With("dimension", v.trimmedField("dimension")).
			With("reason", v.trimmedField("reason")).
			With("column", v.trimmedField("column")).
			With("format", format)
		list, err = send(v, request)
	}
	if p := correctable(err); p != nil {
		p.Detail = nameListFields(p.Detail)
		p.Hint = nameListFields(p.Hint)
	}
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showCallerLists)
	}
	for i := range list.Warnings {
		list.Warnings[i].Detail = nameListFields(list.Warnings[i].Detail)
	}
	return v.showCallerLists(settingsResult{Done: describeNewList(&list), Warnings: list.Warnings})
}

// readListUpload returns the form's file, or else its pasted text.
func (v *visit) readListUpload() (client.Upload, error) {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxListForm)
	file, head, err := v.r.FormFile("file")
	pasted := v.r.PostFormValue("entries")
	hasText := strings.TrimSpace(pasted) != ""
	hasFile := err == nil && head.Size > 0
	_, isTooLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case isTooLarge:
		return client.Upload{}, problem("invalid_field", "The console takes files of up to 32 MiB. Load a larger list with: andon callers lists load")
	case hasFile && hasText:
		return client.Upload{}, problem("invalid_field", "The form has both a file and pasted entries. Use only one of them.")
	case hasFile:
		return client.Upload{Body: file, Size: head.Size}, nil
	case !hasText:
		return client.Upload{}, problem("invalid_field", "The list has no entries. Choose a file, or paste the entries.")
	}
	return client.Upload{Body: strings.NewReader(pasted), Size: int64(len(pasted))}, nil
}

var (
	apiParameterNote = regexp.MustCompile(` \(API: [^)]*\)`)
	listFlagNames    = strings.NewReplacer("add --column", "set the field Column to", "use --column", "set the field Column to", "--column", "the field Column",
		"add --lines", "select “One entry per line”", "--lines", "“One entry per line”")
)

// nameListFields makes a message about a list's text name the form's fields instead of the CLI's flags.
func nameListFields(message string) string {
	return listFlagNames.Replace(apiParameterNote.ReplaceAllString(message, ""))
}

// describeNewList says what was read, so that the operator notices a wrong column.
func describeNewList(list *api.List) string {
	text := "List " + list.Name + " was created with " + words.Plural(list.Entries, "entry")
	load := list.Load
	if load == nil {
		return text + "."
	}
	if load.Column != "" {
		text += " from the column " + strconv.Quote(api.Short(load.Column))
	}
	return text + ", beginning with " + strconv.Quote(api.Short(load.First)) + "."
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
