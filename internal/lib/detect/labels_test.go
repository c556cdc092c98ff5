package detect

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestClassificationEndpoints(t *testing.T) {
	const labels = `[{"label":"SAFE","score":0.25},{"label":"INJECTION","score":0.75}]`
	for _, c := range []struct {
		path, category, asked, answer string
		ok                            bool
	}{
		{"/classify", "1", `{"model":"m","input":"`, `{"data":[{"label":"b","probs":[0.25,0.75]}]}`, true},
		{"/classify", "2", `{"model":"m","input":"`, `{"data":[{"label":"b","probs":[0.25,0.75]}]}`, false},
		{"/predict", "injection", `{"inputs":"`, labels, true},
		{"/models/m", "INJECTION", `{"inputs":"`, "[" + labels + "]", true},
		{"/predict", "misspelt", `{"inputs":"`, labels, false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); r.URL.Path != c.path || !strings.HasPrefix(string(body), c.asked) || len(body) > labelWindow+100 {
				t.Errorf("%s: %d bytes to %s: %.40s", c.path, len(body), r.URL.Path, body)
			}
			io.WriteString(w, c.answer)
		}))
		classifier, err := NewClassifier(Config{Type: Classification, URL: server.URL + c.path, Model: "m", Category: c.category, Timeout: MaxTimeout})
		if err != nil {
			t.Fatal(err)
		}
		if score, err := classifier.Score(t.Context(), strings.Repeat("word ", 1000)); (err == nil) != c.ok || c.ok && score != 0.75 {
			t.Errorf("%s, %s: %v, %v", c.path, c.category, score, err)
		}
		server.Close()
	}
	if _, err := NewClassifier(Config{Type: Classification, URL: "http://127.0.0.1/classify", Model: "m", Category: "spam"}); err == nil {
		t.Error("/classify takes a label instead of an index")
	}
}
