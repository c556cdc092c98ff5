package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/measure"
)

// A trigger has counted signals before it fired, so its incident seems to be detected at once.
func TestFiguresThatCountFromAFiringSaySo(t *testing.T) {
	w := triggerWorld(t, nil)
	w.hits(w.key(`{"org":"acme"}`), 5)
	w.fires(1)
	var in api.Incident
	if w.ok(200, "GET", "/incidents/i-1", "", &in); !in.Fired {
		t.Error(jsonText(in))
	}
	var report map[string]any
	if w.ok(200, "GET", "/metrics", "", &report); !strings.Contains(jsonText(report), measure.SinceFiring) {
		t.Error(jsonText(report))
	}
}
