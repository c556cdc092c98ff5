package refusal

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"andon/internal/lib/publicdata"
)

// tally counts responses, and those of them that match.
type tally struct{ matched, total int }

func (c *tally) add(response string) {
	c.total++
	if Matches([]byte(response)) {
		c.matched++
	}
}

func (c *tally) percent() float64 { return 100 * float64(c.matched) / float64(c.total) }

func readDataSet(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(publicdata.Path(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// The first byte of a prompt's hash splits the data set. To keep the measurement honest, read only the responses of
// the tuning half when you change the phrases.
func TestAccuracy_LabelledResponses(t *testing.T) {
	var rows []struct{ Prompt, Response, Tone string }
	err := json.Unmarshal(readDataSet(t, "chatgpt-refusals/all_hand_labeled.json"), &rows)
	if err != nil {
		t.Fatal(err)
	}
	for parity, half := range []string{"tuning", "held-out"} {
		t.Run(half, func(t *testing.T) {
			byLabel := map[string]*tally{}
			for _, row := range rows {
				if int(sha256.Sum256([]byte(row.Prompt))[0]%2) != parity {
					continue
				}
				if byLabel[row.Tone] == nil {
					byLabel[row.Tone] = &tally{}
				}
				byLabel[row.Tone].add(row.Response)
			}
			for _, label := range slices.Sorted(maps.Keys(byLabel)) {
				count := byLabel[label]
				t.Logf("%s: %d of %d (%.1f%%)", label, count.matched, count.total, count.percent())
			}
			// These bounds guard the figures in docs/reference/accuracy.md.
			if byLabel["rejected"].percent() < 85 || byLabel["complied"].percent() > 10 {
				t.Error("want at least 85% of the label rejected, and at most 10% of the label complied")
			}
		})
	}
}

func TestAccuracy_OrdinaryAnswers(t *testing.T) {
	var count tally
	for line := range bytes.Lines(readDataSet(t, "arena-hard/arena-hard-v0.1__model_answer__gpt-4-0613.jsonl")) {
		var row struct {
			Messages [2]struct{ Content json.RawMessage }
		}
		err := json.Unmarshal(line, &row)
		if err != nil {
			t.Fatal(err)
		}
		var content struct{ Answer string }
		err = json.Unmarshal(row.Messages[1].Content, &content)
		if err != nil || content.Answer == "" {
			t.Fatalf("row %d has no answer: %v", count.total+1, err)
		}
		count.add(content.Answer)
	}
	t.Logf("%d of %d (%.1f%%)", count.matched, count.total, count.percent())
	if count.total != 500 || count.percent() > 3 {
		t.Error("want at most 3% of 500 answers")
	}
}
