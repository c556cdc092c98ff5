package console

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func apiKeyRoutes() []route {
	return []route{
		{"POST /setup", (*visit).createAPIKey},
		{"GET /settings", withoutResult((*visit).showAPIKeys)},
		{"GET /settings/keys", withoutResult((*visit).showAPIKeys)},
		{"POST /settings/keys", (*visit).createAPIKey},
		{"GET /settings/keys/{id}/rotate", withoutResult((*visit).showKeyRotation)},
		{"POST /settings/keys/{id}/rotate", (*visit).rotateAPIKey},
		{"POST /settings/keys/{id}/old-secret", (*visit).revokeOldSecret},
		{"GET /settings/keys/{id}/revoke", (*visit).showKeyRevocation},
		{"POST /settings/keys/{id}/revoke", (*visit).revokeAPIKey},
	}
}

// appAttribute begins the attribute that names an API key's application.
const appAttribute = "app="

// apiKeysData is the page of API keys.
type apiKeysData struct {
	settingsResult
	searchedRows[api.Key]
	Usage       settingsUsage
	Corrections callerCorrections
	Ask         *whomToAsk
	Revoking    bool              // the page only asks whether to revoke one key
	Revoked     string            // the revoked key that the page is about
	AddedTo     *api.IncidentRow  // the incident that its revocation was just added to
	Incidents   []api.IncidentRow // the open incidents that a revocation can belong to
}

// Application returns the application that a key belongs to, or "".
func (*apiKeysData) Application(key api.Key) string { return findApplication(key) }

func findApplication(key api.Key) string {
	for _, attribute := range key.Attributes {
		if name, ok := strings.CutPrefix(attribute, appAttribute); ok {
			return name
		}
	}
	return ""
}

func (v *visit) showAPIKeys(result settingsResult) error {
	list, err := fetch(v, ops.Call(ops.ListKeys))
	if err != nil {
		return err
	}
	revoking := result.Is(v.r.PathValue("id"))
	var current, revoked []api.Key
	for _, key := range slices.Backward(list.Keys) {
		switch {
		case revoking && key.ID != result.Act:
		case key.RevokedAt.IsZero():
			current = append(current, key)
		default:
			revoked = append(revoked, key)
		}
	}
	d := &apiKeysData{
		settingsResult: result,
		Revoking:       revoking,
		Usage:          v.readSettingsUsage("key", 24*time.Hour),
		Ask:            v.askUnlessAllowed(ops.CreateKey.Spec),
	}
	d.searchedRows = searchRows(v, "/settings/keys", "Key ID, organization or application", append(current, revoked...), func(key api.Key) string {
		return key.ID + " " + key.Org + " " + d.Application(key)
	})
	if d.Corrections, err = v.readCallerCorrections(); err != nil {
		return err
	}
	if key := slices.IndexFunc(revoked, func(key api.Key) bool { return key.ID == v.r.PathValue("id") }); key >= 0 {
		d.Revoked, d.Revoking = revoked[key].ID, false
	}
	incidents, err := fetchIfAllowed(v, ops.Call(ops.ListIncidents).With("open", "true").With("kind", "incident"))
	if err != nil {
		return err
	}
	d.Incidents = incidents.Incidents
	if i := slices.IndexFunc(d.Incidents, func(i api.IncidentRow) bool { return i.ID == v.r.URL.Query().Get("incident") }); i >= 0 {
		d.AddedTo = &d.Incidents[i]
	}
	return v.show("settings-keys", "settings", "API keys", d)
}

func (v *visit) createAPIKey() (err error) {
	show := v.showAPIKeys
	if v.r.URL.Path == "/setup" {
		show = v.showSetup
	}
	wanted := api.NewKey{
		Org: v.trimmedField("org"), User: v.trimmedField("user"), Tier: v.trimmedField("tier"), Surface: v.trimmedField("surface"),
		UseCases: v.splitField("use_cases", ","), Attributes: v.splitField("attributes", ","),
	}
	if app := v.trimmedField("app"); app != "" {
		wanted.Attributes = append(wanted.Attributes, appAttribute+app)
	}
	if expires := v.trimmedField("expires"); expires != "never" {
		if wanted.For, err = correction.ParseDuration(expires); err != nil || wanted.For <= 0 {
			return v.rejectSettingsForm("create", problem("invalid_field", "Choose when the API key expires."), show)
		}
	}
	key, err := send(v, ops.Send(ops.CreateKey, wanted))
	if err != nil {
		return v.rejectSettingsForm("create", err, show)
	}
	return show(v.reportKeyChange(&key, "created"))
}

func (v *visit) revokeAPIKey() error {
	id := v.r.PathValue("id")
	incidentID := v.trimmedField("incident")
	request := ops.Call(ops.RevokeKey, id).With("reason", v.trimmedField("reason")).With("incident", incidentID)
	if _, err := send(v, request); err != nil {
		return v.rejectSettingsForm(id, err, v.showAPIKeys)
	}
	if incidentID != "" {
		return v.goTo("/settings/keys/" + url.PathEscape(id) + "/revoke?incident=" + url.QueryEscape(incidentID))
	}
	return v.goTo(v.r.URL.RequestURI())
}

// showKeyRevocation asks whether to revoke an API key, or shows where its revocation is enforced.
func (v *visit) showKeyRevocation() error {
	key, err := fetch(v, ops.Call(ops.GetKey, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	if key.RevokedAt.IsZero() {
		return v.showAPIKeys(settingsResult{Act: key.ID})
	}
	result := v.reportKeyChange(&key, "revoked")
	if e := key.Effect; e != nil && e.Desired > 0 && e.Enforcing == e.Desired {
		result.Done += " It is refused on " + strconv.Itoa(e.Enforcing) + " of " + strconv.Itoa(e.Desired) + " gateways."
	}
	return v.showAPIKeys(result)
}

// replaceSecrets replaces each pasted secret with the ID of its API key, or masks it if no key is found.
func (v *visit) replaceSecrets(text string) string {
	return order.ReplaceSecrets(text, func(secret string) string {
		if key, err := fetch(v, ops.Call(ops.GetKey, secret)); err == nil {
			return key.ID
		}
		return order.HiddenSecret
	})
}

// reportKeyChange waits about a second for gateways to apply a change to an API key, and warns if some have not.
func (v *visit) reportKeyChange(key *api.Key, change string) settingsResult {
	for pause := 5 * time.Millisecond; pause < time.Second && key.Effect != nil && key.Effect.Enforcing < key.Effect.Desired; pause *= 2 {
		time.Sleep(pause)
		latest, err := fetch(v, ops.Call(ops.GetKey, key.ID))
		if err != nil {
			break
		}
		key.Effect = latest.Effect
	}
	result := settingsResult{Done: "API key " + key.ID + " was " + change + ".", Secret: key.Secret, Warnings: key.Warnings}
	if e := key.Effect; e != nil && e.Enforcing < e.Desired {
		reached := strconv.Itoa(e.Enforcing) + " of " + words.Plural(int64(e.Desired), "gateway")
		result.addWarnings("So far, this change has reached only " + reached + ".")
	}
	return result
}
