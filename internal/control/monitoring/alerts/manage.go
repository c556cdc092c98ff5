package alerts

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// createAlert adds a destination that has accepted a test.
func (c *Service) createAlert(cl *core.Call, x api.NewAlertEndpoint) (change api.AlertEndpointChange, err error) {
	settings, err := readNewDestination(&x)
	if err != nil {
		return change, err
	}
	if err := c.checkRoom(settings.Name); err != nil {
		return change, err
	}
	tested := newReceiver(settings.WithDefaults(), c.Cfg.Network, c.Cfg.Notices.Private, c.Cfg.Now)
	defer tested.close()
	change.Message = c.sendTest(cl, tested)
	if !change.Message.Delivered {
		detail := "Alert destination " + settings.Name + " was not added, because its test failed: " + change.Message.Error
		problem := api.NewProblem("alert_test_failed", words.EndSentence(detail))
		problem.Hint = tested.suggestRepair(change.Message)
		return change, problem
	}
	e, err := c.addDestination(cl, settings, tested.host)
	if err != nil {
		return change, err
	}
	e.note(func(p *alertProgress) { p.recordAcceptedTest(c.Cfg.Now().UTC().Round(0)) })
	c.saveHealth()
	change.Endpoint = c.viewEndpoint(e)
	if warning := warnAboutLinks(c.Cfg.URL, c.Base()); warning != "" && !e.IsHeartbeat() {
		change.Warnings = []string{warning}
	}
	for _, other := range c.listDestinations() {
		if other != e && other.digest == e.digest && slicesx.Overlap(other.Events, e.Events) {
			change.Warnings = append(change.Warnings, "Destination "+other.Name+" sends to the same place, so alerts will arrive there twice.")
		}
	}
	return change, nil
}

// warnAboutLinks returns a warning if the team may be unable to open links to base. configured is control.url.
// Without that setting, base is only a guess, such as the name of a pod.
func warnAboutLinks(configured, base string) string {
	const advice = " Set control.url to an address that your team can reach."
	address, err := url.Parse(base)
	switch {
	case base == "" || err != nil:
		return ""
	case netproxy.IsLoopback(address.Hostname()):
		return "Links in alerts lead to " + base + ", which only this machine can open." + advice
	case configured == "":
		return "Links in alerts lead to " + base + ", which may not open on other machines." + advice
	}
	return ""
}

// suggestRepair says what to check after a failed test.
func (r *receiver) suggestRepair(test api.AlertTest) string {
	proxy, _ := netproxy.For(r.URL) // A malformed variable selects no proxy.
	switch {
	case r.app != nil:
		return "Check both tokens and the channel, and invite the app to that channel."
	case proxy != nil && test.Status == 0:
		return "Check the URL and the rules of the proxy " + proxy.String() + ". To connect directly, add the host to the control plane's NO_PROXY."
	}
	return "Check the kind, the URL and the secret, and try again."
}

var fieldNames = map[string]string{"every": "interval", "details": "choice of details", "url": "URL", "app_token": "app token", "events": "list of events"}

// readNewDestination checks a request. Its errors repeat neither the URL nor the secret.
func readNewDestination(x *api.NewAlertEndpoint) (controlconfig.AlertEndpoint, error) {
	settings := controlconfig.AlertEndpoint{
		ID:       rand.Text(),
		Name:     x.Name,
		Kind:     x.Kind,
		URL:      strings.TrimSpace(x.URL),
		Secret:   strings.TrimSpace(x.Secret),
		Events:   slicesx.SortUnique(x.Events),
		Details:  x.Details,
		AppToken: strings.TrimSpace(x.AppToken),
		Channel:  strings.TrimSpace(x.Channel),
		Every:    x.Every,
	}
	switch {
	case x.Name == "":
		return settings, api.BadField("name", "An alert destination needs a name, such as on-call.")
	case x.Kind == "":
		return settings, api.BadField("kind", "An alert destination needs a kind.", slicesx.Strings(api.AlertKinds)...)
	case len(x.URL) > api.MaxAlertSecret:
		return settings, api.BadField("url", fmt.Sprintf("The URL is longer than the limit of %d bytes.", api.MaxAlertSecret))
	case len(x.Secret) > api.MaxAlertSecret:
		return settings, api.BadField("secret", fmt.Sprintf("The secret is longer than the limit of %d bytes.", api.MaxAlertSecret))
	}
	faults := controlconfig.CheckAlerts([]controlconfig.AlertEndpoint{settings})
	if len(faults) == 0 {
		return settings, nil
	}
	fault := faults[0]
	detail := "The destination's " + cmp.Or(fieldNames[fault.Field], fault.Field) + " is not valid: " + fault.Detail
	if fault.Field == "secret" && settings.Secret == "" {
		detail = "The destination needs a secret: " + fault.Detail
	}
	return settings, api.BadField(fault.Field, words.EndSentence(detail), fault.Allowed...)
}

// checkRoom returns why no destination with this name can be added.
func (c *Service) checkRoom(name string) error {
	existing, _ := c.findDestination(name)
	switch {
	case existing != nil && existing.IsConfigured():
		return refuseConfigured(name)
	case existing != nil:
		return api.NewProblem("alert_exists", "An alert destination named "+name+" already exists. Choose another name, or delete that destination first.")
	case len(c.listDestinations()) >= controlconfig.MaxAlerts:
		return api.BadField("name", fmt.Sprintf("Andon already has the limit of %d alert destinations. Delete one first.", controlconfig.MaxAlerts))
	}
	return nil
}

func refuseConfigured(name string) error {
	return api.NewProblem("alert_configured", "Alert destination "+name+" comes from the configuration file. To change or remove it, edit control.alerts there and reload the configuration.")
}

func (c *Service) addDestination(cl *core.Call, settings controlconfig.AlertEndpoint, host string) (*destination, error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	if err := c.checkRoom(settings.Name); err != nil { // Another one may have been added during the test.
		return nil, err
	}
	if err := c.saveDestinationsLocked(append(slices.Clip(c.stored), settings)); err != nil {
		c.Log.Error("cannot store an alert destination", "endpoint", settings.Name, "error", err)
		return nil, api.NewProblem("unavailable", "The alert destination was not added, because the control plane cannot store it. Check its disk or database, and try again.")
	}
	c.lastAddedID = settings.ID
	body := entry.AlertDestinationBody{
		Name:    settings.Name,
		ID:      settings.ID,
		Kind:    settings.Kind,
		Host:    host,
		Events:  settings.Events,
		Details: settings.Details,
	}
	if err := c.recordChangeLocked(cl, entry.TypeAlertAdded, body); err != nil {
		return nil, err
	}
	return c.findDestination(settings.Name)
}

// recordChangeLocked writes an entry about a destination, and then applies whatever the ledger says.
func (c *Service) recordChangeLocked(cl *core.Call, entryType string, body entry.AlertDestinationBody) error {
	defer c.updateDestinationsLocked()
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: entryType, Body: body}}, nil
	})
	return err
}

// deleteAlert removes a destination and tells it so, because its readers would otherwise take silence for good news.
func (c *Service) deleteAlert(cl *core.Call) (change api.AlertEndpointChange, err error) {
	e, err := c.removeDestination(cl, cl.R.PathValue("name"))
	if err != nil {
		return change, err
	}
	defer e.close()
	change.Endpoint = c.viewEndpoint(e)
	if e.IsHeartbeat() { // The monitor would count a farewell as a beat.
		change.Message.Name = e.Name
		change.Warnings = []string{"The monitor gets no more heartbeats, so pause or delete its check before it reports that Andon is down."}
		return change, nil
	}
	data := alertData{Says: "Destination " + e.Name + " gets no more alerts from Andon, because " + c.nameOperator(cl) + " deleted it.", By: cl.Op.ID}
	change.Message = e.sendOnce(context.WithoutCancel(cl.R.Context()), newMessage(typeDeleted, c.Cfg.Now(), data))
	if e.Kind == api.AlertPagerDuty && e.open.countPages() > 0 {
		change.Warnings = append(change.Warnings, "PagerDuty still has "+words.Plural(int64(e.open.countPages()), "open alert")+" from Andon, which you now have to resolve there.")
	}
	if !slices.ContainsFunc(c.listDestinations(), func(other *destination) bool { return !other.IsHeartbeat() }) {
		change.Warnings = append(change.Warnings, "No alert destination is left, so Andon sends no alerts.")
	}
	return change, nil
}

func (c *Service) removeDestination(cl *core.Call, name string) (*destination, error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	e, err := c.findDestination(name)
	if err != nil {
		return nil, err
	}
	if e.IsConfigured() {
		return nil, refuseConfigured(name)
	}
	return e, c.recordChangeLocked(cl, entry.TypeAlertDeleted, c.readAdded()[name])
}
