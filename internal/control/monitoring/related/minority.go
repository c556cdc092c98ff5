package related

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/likeness"
	"andon/order"
)

// examineSenders decides whether a common text is a campaign or an application's template, by who has sent it. Searches
// and filters share this decision, so it ignores a search's period and includes blocked callers.
func (w *search) examineSenders(text *commonText) (*api.CommonText, error) {
	view := text.view()
	own := text.prompt.App
	callers, err := w.listSendersAndUsers(text, own)
	if err != nil {
		return nil, err
	}
	view.Senders, view.Users = countUsersOf(own, callers)
	if !likeness.IsMinority(view.Senders, view.Users) || isMostlyAnonymous(callers) {
		return view, nil
	}
	// A few users of one application may have copied the template of another.
	for _, app := range listBusiestApps(callers) {
		senders, _ := countUsersOf(app, callers)
		if app == own || senders < likeness.MinUsers {
			continue
		}
		others, err := w.listSendersAndUsers(text, app)
		if err != nil || !likeness.IsMinority(countUsersOf(app, others)) {
			return view, err
		}
	}
	view.Minority = true
	return view, nil
}

// listSendersAndUsers returns the senders of a text, and the other recent users of an application.
func (w *search) listSendersAndUsers(text *commonText, app order.CallerRef) (map[uint64]*match, error) {
	other := w.newPromptSearch()
	other.since = time.Time{}
	other.about.block = ""
	other.prompts = []order.Marks{{Key: text.prompt.Key, Marks: text.Marks}}
	other.usersOf = &app
	err := other.compare()
	if !slices.Equal(other.silent, w.silent) { // The senders may be at the gateway that has just fallen silent.
		return nil, err
	}
	return other.callers, err
}

// countUsersOf counts the users of an application among some callers, and those of them whom a filter would match.
func countUsersOf(app order.CallerRef, callers map[uint64]*match) (senders, users int64) {
	for _, m := range callers {
		if m.Org != app.Org || m.Key != app.Key || m.User == "" {
			continue
		}
		users++
		if m.Places >= likeness.MinAgreeing {
			senders++
		}
	}
	return senders, users
}

// isMostlyAnonymous reports whether most matching requests name no user. Any number of people can be behind those.
func isMostlyAnonymous(callers map[uint64]*match) bool {
	var anonymous, named int64
	for _, m := range callers {
		if m.User == "" {
			anonymous += m.Similar
		} else {
			named += m.Similar
		}
	}
	return anonymous > named
}
