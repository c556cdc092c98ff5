package console

import (
	"net/url"
	"testing"

	"andon/api"
	"andon/internal/lib/words"
)

func TestNextStep_StopsTheDerivativeAndNotTheSubject(t *testing.T) {
	row := api.IncidentRow{ID: "i-1", InForce: 1}
	row.Subject.Models = []string{"large"}
	row.Step = &api.Step{Action: words.Stop.With("large-distilled", "--level", "L4", "--incident", "i-1", "--reason", "TEXT")}
	link, err := url.Parse(nextOf(row).Path)
	if err != nil {
		t.Fatal(err)
	}
	if form := link.Query(); form.Get("model") != "large-distilled" || form.Get("level") != "L4" || form.Get("incident") != "i-1" {
		t.Errorf("the button leads to %s", link)
	}
}
