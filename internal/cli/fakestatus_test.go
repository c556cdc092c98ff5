package cli

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
)

// addStatuses gives each correction in a fake response the status that the control plane derives from its state, so
// that tests need not spell out both. It returns other text unchanged.
func addStatuses(text string) string {
	if !strings.Contains(text, `"state"`) {
		return text
	}
	var items []jsontext.Value
	if json.Unmarshal([]byte(text), &items) == nil {
		for i := range items {
			items[i] = jsontext.Value(addStatuses(string(items[i])))
		}
		return encodeOr(items, text)
	}
	var members map[string]jsontext.Value
	if json.Unmarshal([]byte(text), &members) != nil {
		return text
	}
	for name, value := range members {
		members[name] = jsontext.Value(addStatuses(string(value)))
	}
	var c struct {
		correction.Correction
		State    string    `json:"state"`
		LiftedAt time.Time `json:"lifted_at"`
	}
	isCorrection := json.Unmarshal([]byte(text), &c) == nil && (strings.HasPrefix(c.ID, "c-") || c.Kind != "" && members["params"] != nil)
	if isCorrection && c.State != "" && members["status"] == nil {
		members["status"], _ = json.Marshal(api.NewCorrectionStatus(&c.Correction, c.State, c.LiftedAt))
	}
	return encodeOr(members, text)
}

func encodeOr(value any, fallback string) string {
	encoded, err := json.Marshal(value, json.Deterministic(true))
	if err != nil {
		return fallback
	}
	return string(encoded)
}
