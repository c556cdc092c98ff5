package console

import (
	"cmp"

	"andon/api"
	"andon/correction"
	"andon/internal/ops"
)

// keyRotationData is the page that gives an API key a new secret.
type keyRotationData struct {
	settingsResult
	Key         api.Key
	Overlaps    []choice
	Overlap     string // the selected one
	Reason      string
	OnlyRevokes bool // Advice has led here to end the overlap.
}

var overlaps = []choice{{"", "End it at once"}, {"1h", "Keep it for 1 hour"}, {"24h", "Keep it for 24 hours"}, {"7d", "Keep it for 7 days"}}

// showKeyRotation asks whether to rotate an API key, or shows its new secret.
func (v *visit) showKeyRotation(result settingsResult) error {
	key, err := fetch(v, ops.Call(ops.GetKey, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	given := v.r.URL.Query()
	d := &keyRotationData{settingsResult: result, Key: key, Overlaps: overlaps}
	d.Overlap = cmp.Or(result.Values.Get("overlap"), given.Get("overlap"))
	d.Reason = cmp.Or(result.Values.Get("reason"), given.Get("reason"))
	d.OnlyRevokes = given.Has("old-secret")
	return v.show("settings-key-rotate", "settings", "Rotate API key "+key.ID, d)
}

func (v *visit) rotateAPIKey() error {
	overlap, err := correction.ParseDuration(cmp.Or(v.trimmedField("overlap"), "0"))
	if err != nil {
		return v.rejectSettingsForm("rotate", problem("invalid_field", "Choose how long the old secret keeps working."), v.showKeyRotation)
	}
	key, err := send(v, ops.Send(ops.RotateKey, api.KeyRotation{Overlap: overlap, Reason: v.trimmedField("reason")}, v.r.PathValue("id")))
	if err != nil {
		return v.rejectSettingsForm("rotate", err, v.showKeyRotation)
	}
	return v.showKeyRotation(v.reportKeyChange(&key, "rotated"))
}

func (v *visit) revokeOldSecret() error {
	key, err := send(v, ops.Call(ops.RevokeKey, v.r.PathValue("id")).WithFlag("old_secret", true))
	if err != nil {
		return v.rejectSettingsForm("old-secret", err, v.showKeyRotation)
	}
	result := v.reportKeyChange(&key, "changed")
	result.Done = "The old secret of API key " + key.ID + " was revoked."
	return v.showKeyRotation(result)
}
