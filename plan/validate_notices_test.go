package plan

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestATemplateFailsWithItsLineInTheFile(t *testing.T) {
	dir := t.TempDir()
	const text = `andon: 1
org: acme
owner: ops
review_by: 2030-01-01
teams: [{name: ops, members: [ann]}]
templates:
  - name: to-customers
    audience: customers
    kind: first
    subject: "{{.Secret}}"
    text: |
      Dear {{.You}},

      {{.Modle}} is restricted.
`
	if err := os.WriteFile(filepath.Join(dir, "plan.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Load(os.DirFS(dir))
	for _, want := range []string{`plan.yaml:10:14: templates[0].subject: ".Secret" is not a field`, `plan.yaml:14:1: templates[0].text: ".Modle" is not a field`, `did you mean "Model"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("missing %s in %v", want, err)
		}
	}
}

func TestPlainHTTPOnlyOnThisMachine(t *testing.T) {
	for address, want := range map[string]bool{"https://hooks.acme.example/x": true, "http://127.0.0.1:9/x": true, "http://[::1]:9": true, "http://localhost:9": true,
		"http://127.0.0.1.acme.example": false, "http://10.0.0.1": false, "https://user:pw@acme.example": false, "#operations": false} {
		if PostsTo(address) != want {
			t.Errorf("%s: want %v", address, want)
		}
	}
}

func TestTheLaterOfDateAndAnswerVerifies(t *testing.T) {
	day := time.Date(2026, 10, 1, 0, 0, 0, 0, time.UTC)
	c := Contact{VerifiedAt: Date{day}}
	if last, byHand := c.Verified(time.Time{}); !byHand || !last.Equal(day) {
		t.Errorf("without an answer: %s, %v", last, byHand)
	}
	if last, byHand := c.Verified(day.Add(time.Hour)); byHand || !last.After(day) {
		t.Errorf("with a later answer: %s, %v", last, byHand)
	}
}
