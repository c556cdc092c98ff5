package cli

import (
	"encoding/json/v2"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestAnOptionIsChosenByItsTitle(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var d api.DecisionRecord
		if err := json.Unmarshal([]byte(openD1), &d); err != nil {
			t.Fatal(err)
		}
		title := d.Options[1].Title
		f := newFake(t).on("GET /decisions/d-1", 200, openD1).on("POST /decisions/d-1/decide", 200, openD1)
		f.run(t, "incidents", "decisions", "do", "d-1", "no such option", "--reason", "r").want(t, 2, title)
		f.run(t, "incidents", "decisions", "do", "d-1", title, "--reason", "r").want(t, 0)
		if sent := f.sent("POST /decisions/d-1/decide"); len(sent) != 1 || sent[0].body["option"] != 2.0 {
			t.Errorf("sent %v", sent)
		}
	})
}
