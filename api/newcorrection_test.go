package api_test

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"testing"

	"andon/api"
	"andon/correction"
)

func TestNewCorrectionFrom_CopiesEveryWritableField(t *testing.T) {
	t.Parallel()
	c, err := correction.Parse([]byte(`{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"all":true},
		"except":{"orgs":["acme"]},"mode":"shadow","share":0.5,"quiet":true,"no_reminder":true,"starts_at":"2030-01-01T00:00:00Z",
		"review_by":"2030-01-02T00:00:00Z","expires_at":"2030-01-03T00:00:00Z","needs":["returned"]}`))
	if err != nil {
		t.Fatal(err)
	}
	for f, text := range c.Texts() {
		*text = "text of " + f.Name
	}
	want, got := membersOf(t, c), membersOf(t, api.NewCorrectionFrom(c))
	for f := range correction.Fields() {
		switch {
		case f.ReadOnly && got[f.Name] != nil:
			t.Errorf("NewCorrection has the read-only field %s", f.Name)
		case f.ReadOnly:
		case want[f.Name] == nil:
			t.Errorf("add %s to this test's example", f.Name)
		case string(got[f.Name]) != string(want[f.Name]):
			t.Errorf("%s = %s, want %s; declare it in NewCorrection with the same Go name", f.Name, got[f.Name], want[f.Name])
		}
	}
}

func membersOf[T any](t *testing.T, v T) (members map[string]jsontext.Value) {
	t.Helper()
	data, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(data, &members)
	}
	if err != nil {
		t.Fatal(err)
	}
	return members
}
