package integration

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestDeprecationDate_ShownForModelsInUse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		daysLeft := map[string]int{"in-6": 6, "in-7": 7, "in-8": 8, "in-30": 30, "in-31": 31, "ago-6": -6, "ago-8": -8, "unused": 6}
		file := filepath.Join(t.TempDir(), "prices.json")
		config := fmt.Sprintf("gateway:\n  prices_file: %q\n  upstreams: [{name: sim, wire: all, base_url: %q}]\n  models:\n", file, apptest.ProviderURL)
		table := map[string]any{}
		for name, days := range daysLeft {
			date := time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly)
			table["sim-"+name] = map[string]any{"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05, "deprecation_date": date}
			config += fmt.Sprintf("    - {name: %s, upstream: sim, upstream_model: sim-%[1]s}\n", name)
		}
		data, err := json.Marshal(table)
		if err == nil {
			err = os.WriteFile(file, data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		in := apptest.Start(t, apptest.Options{Config: config, Log: io.Discard})
		key := in.CreateKey("acme")
		for name := range daysLeft {
			if name != "unused" {
				sendAndDiscard(t, in, key, "/v1/chat/completions", `{"model":"`+name+`","messages":[{"role":"user","content":"Hello"}]}`)
			}
		}
		time.Sleep(time.Minute)

		output, _ := in.RunCommand("status", "-o", "json")
		var status struct {
			Waiting []api.WaitingItem `json:"waiting"`
		}
		if err := json.Unmarshal([]byte(output), &status); err != nil {
			t.Fatal(err, output)
		}
		isChore := map[string]bool{}
		for _, item := range status.Waiting {
			if item.Kind == "deprecation" {
				isChore[item.ID] = item.Chore
			}
		}
		want := map[string]bool{"in-6": false, "in-7": false, "in-8": true, "in-30": true, "ago-6": false}
		if !maps.Equal(isChore, want) {
			t.Errorf("The models with an item, and whether it is a chore, are %v, want %v.\n%s", isChore, want, output)
		}
		screen, _ := in.RunCommand("status")
		if date := time.Now().UTC().AddDate(0, 0, 6).Format(time.DateOnly); !strings.Contains(screen, date) {
			t.Errorf("The status lacks the date %s:\n%s", date, screen)
		}
	})
}
