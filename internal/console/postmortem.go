package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func postmortemRoutes() []route {
	return []route{
		{"GET /incidents/{id}/review", (*visit).servePostmortem},
		{"GET /after-actions", (*visit).listPostmortems},
		{"GET /after-actions/{id}", (*visit).servePostmortem},
		{"POST /after-actions/{id}/{act}", (*visit).updatePostmortem},
	}
}

// sectionBytes is roughly how much HTML one section of a postmortem may take. The exports are complete.
const sectionBytes = 5000

// postmortemData is a postmortem as a document.
type postmortemData struct {
	api.AfterAction
	Form  incidentForm // Act is "complete", or the ID of an action item
	Saved bool

	incident *api.Incident // nil if the postmortem is about a correction or a use of break-glass
}

func (d *postmortemData) exercise() bool { return d.Exercise }

// Standing says what state the postmortem is in.
func (d *postmortemData) Standing() string { return document.StandingOf(&d.AfterAction) }

// Filled says how much of a draft the ledger has filled.
func (d *postmortemData) Filled() string { return document.Filled(&d.AfterAction) }

// Why lists what requires the postmortem.
func (d *postmortemData) Why() []string { return afteraction.Whys(d.Reasons) }

// Open reports whether its findings can be changed.
func (d *postmortemData) Open() bool {
	return d.State == afteraction.Draft || d.State == afteraction.Pending
}

// TitleOf returns the title of an item.
func (d *postmortemData) TitleOf(item string) string { return document.Titles[item] }

// Subject returns the page of what the postmortem is about.
func (d *postmortemData) Subject() string {
	for _, kind := range kinds.Find(d.ID) {
		if kind.Page != "" {
			return kind.Link(d.ID)
		}
	}
	return "/reviews"
}

// ActionItems returns the action items, including those without an owner or a due date.
func (d *postmortemData) ActionItems() []api.CorrectiveAction {
	return slices.Concat(d.Actions, d.Ideas)
}

// Publish returns the command that sends the disclosed text; "" if there is none.
func (d *postmortemData) Publish() string { return document.Publish(&d.AfterAction) }

// Waivable reports whether the postmortem can be waived.
func (d *postmortemData) Waivable() bool {
	return d.State == afteraction.Draft && afteraction.Waivable(d.Reasons)
}

// After returns the position from which the ledger's page begins with an entry.
func (d *postmortemData) After(entry uint64) uint64 { return entry + 1 }

// Sections returns the parts of the document, with long ones cut short.
func (d *postmortemData) Sections() []document.Section {
	const markupBytes = 80 // around a line or a link
	sections := document.Sections(&d.AfterAction)
	for i := range sections {
		lines, size := sections[i].Lines, 0
		for n := range lines {
			lines[n].Entries = lines[n].Entries[:min(len(lines[n].Entries), 3)]
			if size += len(lines[n].Text) + markupBytes*(1+len(lines[n].Entries)); size > sectionBytes {
				lines[n] = api.Sentence{Text: "Export the postmortem to read " + words.Plural(int64(len(lines)-n), "more line") + "."}
				sections[i].Lines = lines[:n+1]
				break
			}
		}
	}
	return sections
}

// postmortemFigure is a summary figure at the top of a postmortem.
type postmortemFigure struct{ Label, Value, Note string }

// Figures returns the summary figures.
func (d *postmortemData) Figures() (figures []postmortemFigure) {
	about := map[string]string{"estimated": "~"}
	labels := map[string]postmortemFigure{
		"detect": {Label: "Time to detect", Note: "From the first signal"},
		"decide": {Label: "Time to restrict", Note: "From detection"},
		"whole":  {Label: "Total time", Note: "Until the incident was resolved, or its last correction ended"},
	}
	for _, took := range d.Durations {
		if figure, ok := labels[took.Name]; ok && took.Seconds == nil {
			figures = append(figures, postmortemFigure{figure.Label, "Unknown", capital(took.Note)})
		} else if ok {
			figures = append(figures, postmortemFigure{figure.Label, about[took.Status] + document.Seconds(*took.Seconds), figure.Note})
		}
	}
	exposure := postmortemFigure{"Requests served", "Unknown", "Matching, until the containment"}
	if d.Served.IsCounted() {
		exposure.Value = capital(d.Served.Qualify(words.Number(d.Served.Requests)))
	} else if len(d.Found) == 1 {
		found := d.Found[0]
		exposure = postmortemFigure{"Requests involved", capital(found.Qualify(words.Number(found.Requests))), "Found during the investigation"}
	}
	return append(figures, exposure)
}

func (v *visit) loadPostmortem() (d *postmortemData, err error) {
	d = &postmortemData{Saved: v.r.URL.Query().Has("saved")}
	d.AfterAction, err = fetch(v, ops.Call(ops.GetAfterAction, v.r.PathValue("id")))
	if err == nil && strings.HasPrefix(d.ID, kinds.Incident.Prefix) {
		d.incident, err = fetchPointer(v, ops.Call(ops.GetIncident, d.ID))
	}
	return d, err
}

// show writes a page about the postmortem, as a tab if it has an incident.
func (d *postmortemData) show(v *visit, name string, data any) error {
	if d.incident != nil {
		return v.showIncidentTab(name, "postmortem", d.incident, data)
	}
	return v.show(name, "incidents", "Postmortem: "+d.Title, data)
}

func (v *visit) servePostmortem() error {
	return v.showPostmortem(incidentForm{Act: v.r.FormValue("item")})
}

func (v *visit) showPostmortem(form incidentForm) error {
	d, err := v.loadPostmortem()
	if err != nil {
		return err
	}
	d.Form = form
	return d.show(v, "postmortem", d)
}

// parseDueDate returns the end of a day, or the zero time for an empty text.
func parseDueDate(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return day, problem("invalid_field", "Enter the date in the format 2027-01-31.")
	}
	return document.EndOf(day), nil
}

// updatePostmortem changes an action item, or completes or waives the postmortem.
func (v *visit) updatePostmortem() (err error) {
	id := v.r.PathValue("id")
	act := v.r.PathValue("act")
	value := v.trimmedField
	switch act {
	case "actions":
		change := api.ActionChange{
			ID:       value("item"),
			Text:     value("text"),
			Owner:    value("owner"),
			Evidence: value("evidence"),
			Status:   value("status"),
			Reason:   value("reason"),
		}
		change.Due, err = parseDueDate(value("day"))
		if err == nil {
			_, err = send(v, ops.Send(ops.SetCorrectiveAction, change, id))
		}
	case "complete":
		_, err = send(v, ops.Send(ops.CompleteAfterAction, api.AfterActionCompletion{Waive: value("waive")}, id))
	default:
		return problem("not_found", "A postmortem has no form "+strconv.Quote(api.Short(act))+".")
	}
	if p := correctable(err); p != nil {
		return v.showPostmortem(incidentForm{cmp.Or(value("item"), act), v.r.PostForm, "Nothing was saved. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(linkToPostmortem(id))
}

// postmortemList has all postmortems, their open actions, and their causes.
type postmortemList struct {
	Reviews api.AfterActionList
	Actions api.CorrectiveActionList
	Causes  api.CauseList
}

// Standing says what state a postmortem is in.
func (postmortemList) Standing(r api.AfterActionRow) string { return document.Standing(&r) }

// Cause returns the words for a cause.
func (postmortemList) Cause(c api.CauseCount) string {
	if c.Question == "threat" {
		return "the threat " + c.Cause
	}
	return slices.Concat(afteraction.Origins, afteraction.LetThrough).Says(c.Cause)
}

func (v *visit) listPostmortems() (err error) {
	var d postmortemList
	d.Reviews, err = fetch(v, ops.Call(ops.ListAfterActions))
	if err != nil {
		return err
	}
	d.Actions, err = fetch(v, ops.Call(ops.ListCorrectiveActions))
	if err != nil {
		return err
	}
	d.Causes, err = fetch(v, ops.Call(ops.CountCauses))
	if err != nil {
		return err
	}
	d.Actions.Actions = d.Actions.Actions[:min(len(d.Actions.Actions), 3*listed)]
	return v.show("postmortems", "incidents", "Postmortems", d)
}
