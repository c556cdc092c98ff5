package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
)

// reviewData is an after-action review with the forms for what operators add.
type reviewData struct {
	api.AfterAction
	Sections []document.Section
	Times    []lasted
	Form     incidentForm // Act is the name of an item, or the id of an action
}

func (d *reviewData) exercise() bool { return d.Exercise }

// lasted is how long one part of an incident took.
type lasted struct {
	Took, What string
	Share      float64 // of the longest part, 0 to 100; 0: unknown
}

// tick is a checkbox or an option.
type tick struct {
	afteraction.Choice
	Chosen bool
}

// Standing says what state the review is in.
func (d *reviewData) Standing() string { return document.StandingOf(&d.AfterAction) }

// Filled says how much of a draft the ledger has filled.
func (d *reviewData) Filled() string { return document.Filled(&d.AfterAction) }

// Why lists what requires the review.
func (d *reviewData) Why() []string { return afteraction.Whys(d.Reasons) }

// Open reports whether its findings can be changed.
func (d *reviewData) Open() bool {
	return d.State == afteraction.Draft || d.State == afteraction.Pending
}

// Lacks reports whether an item is missing.
func (d *reviewData) Lacks(item string) bool { return slices.Contains(d.Missing, item) }

// TitleOf returns the title of an item.
func (d *reviewData) TitleOf(item string) string { return document.Titles[item] }

// Subject returns the page of what the review is about.
func (d *reviewData) Subject() string {
	kind, _, _ := strings.Cut(d.ID, "-")
	return cmp.Or(map[string]string{"i": "/incidents/" + d.ID, "c": "/corrections/" + d.ID}[kind], "/reviews")
}

// Choices returns the answers to a question, with those that were given.
func (d *reviewData) Choices(name string) (out []tick) {
	all, given := afteraction.Origins, d.Findings.Origins
	switch name {
	case "let_through":
		all, given = afteraction.LetThrough, draft.LetThrough(d.Findings.LetThrough, d.Drafted)
	case "disclosure":
		all, given = afteraction.Disclosures, nil
	case "hazards":
		all, given = afteraction.Hazards, nil
	}
	if d.Form.Is(name) {
		given = d.Form.Values[name]
	}
	return slicesx.Map(all, func(c afteraction.Choice) tick { return tick{c, slices.Contains(given, c.Name)} })
}

// Text returns the text for the field of a finding.
func (d *reviewData) Text(item string) string {
	return cmp.Or(d.Form.Kept(item, item), map[string]string{"surprised": d.Findings.Surprised, "went_well": d.Findings.WentWell, "plan": d.Findings.Plan}[item])
}

// Changeable returns the open actions or ideas.
func (d *reviewData) Changeable(item string) []api.CorrectiveAction {
	all := map[string][]api.CorrectiveAction{"actions": d.Actions, "ideas": d.Ideas}[item]
	return slices.DeleteFunc(slices.Clone(all), func(a api.CorrectiveAction) bool { return a.Status != afteraction.ActionOpen })
}

// Publish returns the command that sends the disclosed text; "" if there is none.
func (d *reviewData) Publish() string { return document.Publish(&d.AfterAction) }

// Waivable reports whether the review can be waived.
func (d *reviewData) Waivable() bool {
	return d.State == afteraction.Draft && afteraction.Waivable(d.Reasons)
}

// After returns the position from which the ledger's page begins with an entry.
func (d *reviewData) After(entry uint64) uint64 { return entry + 1 }

func reviewPage(v *visit) error { return showReview(v, incidentForm{}) }

func showReview(v *visit, form incidentForm) error {
	r, err := get[api.AfterAction](v, "/after-actions/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	return v.show("review", "incidents", "Review: "+r.Title, &reviewData{r, document.Sections(&r), reviewTimes(&r), form})
}

// reviewTimes returns the figures at the top of the page.
func reviewTimes(r *api.AfterAction) (out []lasted) {
	shown := slices.DeleteFunc(slices.Clone(r.Durations), func(d api.Lasted) bool {
		return !slices.Contains([]string{"detect", "decide", "effect", "verify"}, d.Name)
	})
	longest := 1e-9
	for _, d := range shown {
		if d.Seconds != nil {
			longest = max(longest, *d.Seconds)
		}
	}
	about := map[string]string{"estimated": "about "}
	for _, d := range shown {
		l := lasted{Took: "unknown", What: d.Says}
		if d.Seconds != nil {
			l.Took, l.Share = about[d.Status]+document.Seconds(*d.Seconds), max(.6, 100**d.Seconds/longest)
		}
		out = append(out, l)
	}
	exposure := lasted{Took: "unknown", What: "requests got through"}
	if n := r.Exposure.Requests; n != nil {
		exposure.Took = about[r.Exposure.Status] + number(*n)
	}
	return append(out, exposure)
}

// postReviewAct sends one of the forms of a review.
func postReviewAct(v *visit) (err error) {
	id, act := url.PathEscape(v.r.PathValue("id")), v.r.PathValue("act")
	at, value := "/after-actions/"+id, func(name string) string { return strings.TrimSpace(v.r.PostFormValue(name)) }
	var day time.Time
	if text := value("day"); text != "" {
		if day, err = time.Parse(time.DateOnly, text); err != nil {
			return showReview(v, incidentForm{cmp.Or(value("item"), act), v.r.PostForm, "Nothing was saved: write the day as 2027-01-31."})
		}
		day = document.EndOf(day)
	}
	switch act {
	case "actions":
		x := api.ActionChange{ID: value("item"), Text: value("text"), Owner: value("owner"), Due: day, Evidence: value("evidence"), Status: value("status"), Reason: value("reason")}
		_, err = post[api.CorrectiveAction](v, at+"/actions", x)
	case "disclosure":
		x := api.DisclosureDecision{Decision: value("disclosure"), Reason: value("reason"), Text: value("text"), Until: day, Hazards: map[string]bool{}}
		for _, name := range afteraction.Hazards.Names() {
			if answer := value(name); answer != "" {
				x.Hazards[name] = answer == "yes"
			}
		}
		_, err = post[api.AfterAction](v, at+"/disclosure", x)
	case "complete":
		_, err = post[api.AfterAction](v, at+"/complete", api.AfterActionCompletion{Waive: value("waive")})
	default:
		x := api.AfterActionFindings{Surprised: value("surprised"), WentWell: value("went_well"), Plan: value("plan"), NoActions: value("no_actions")}
		x.Origins, x.LetThrough = v.r.PostForm["origins"], v.r.PostForm["let_through"]
		_, err = post[api.AfterAction](v, at+"/findings", x)
	}
	if p := correctable(err); p != nil {
		return showReview(v, incidentForm{cmp.Or(value("item"), act), v.r.PostForm, "Nothing was saved: " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(at + "#" + url.PathEscape(strings.TrimPrefix(act, "no_")))
}

// afterActionsData are all reviews, their open actions, and their causes.
type afterActionsData struct {
	Reviews api.AfterActionList
	Actions api.CorrectiveActionList
	Causes  api.CauseList
}

// Standing says what state a review is in.
func (afterActionsData) Standing(r api.AfterActionRow) string { return document.Standing(&r) }

// Cause returns the words for a cause.
func (afterActionsData) Cause(c api.CauseCount) string {
	if c.Question == "threat" {
		return "the threat " + c.Cause
	}
	return slices.Concat(afteraction.Origins, afteraction.LetThrough).Says(c.Cause)
}

func afterActionsPage(v *visit) (err error) {
	var d afterActionsData
	if d.Reviews, err = get[api.AfterActionList](v, "/after-actions"); err != nil {
		return err
	}
	if d.Actions, err = get[api.CorrectiveActionList](v, "/after-actions/actions"); err != nil {
		return err
	}
	if d.Causes, err = get[api.CauseList](v, "/after-actions/causes"); err != nil {
		return err
	}
	return v.show("after-actions", "incidents", "After-action reviews", d)
}
