package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const smallPriceTable = "\ufeff" + `{"gpt-5.5": {"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05}}`

func startPriceServer(t *testing.T) string {
	server := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/table":
			io.WriteString(w, smallPriceTable)
		case "/moved":
			http.Redirect(w, r, "/table", http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/page":
			io.WriteString(w, "<!DOCTYPE html><html></html>")
		case "/cut":
			w.Header().Set("Content-Length", "1000")
			io.WriteString(w, smallPriceTable)
		case "/large":
			w.Write(make([]byte, 32<<20+1))
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestConfigInit_SetsUpPrices(t *testing.T) {
	t.Chdir(t.TempDir())
	url := startPriceServer(t)
	keys := map[string]string{"OPENAI_API_KEY": "unused"}
	inFolder(t, keys, "config", "init", "--prices", url+"/moved").want(t, 0, "the prices of 1 model", "no price for gpt-5.4-mini")
	if saved, err := os.ReadFile("prices.json"); string(saved) != smallPriceTable {
		t.Errorf("prices.json has %q: %v", saved, err)
	}
	inFolder(t, keys, "config", "init", "--prices", url+"/table").want(t, 1, "gateway.prices_file to its path.\n")
	inFolder(t, keys, "config", "init", "--prices", "prices.json", "-f", "second.yaml").want(t, 0, "the prices of 1 model")
	inFolder(t, keys, "config", "init", "--prices", "prices.json", "-f", "-").want(t, 0, "  prices_file: ")
	inFolder(t, keys, "config", "init", "--prices", "prices.json", "-f", "${A} b/andon.yaml", "-o", "json").want(t, 0, "unpriced", "gpt-5.4-mini")

	if err := os.WriteFile("prices.json", []byte("other contents"), 0o600); err != nil {
		t.Fatal(err)
	}
	inFolder(t, keys, "config", "init", "--prices", url+"/table", "-f", "third.yaml").want(t, 1, "already exists with other contents", "to use it.\n")
	inFolder(t, keys, "config", "print", "--config", "${A} b/andon.yaml").want(t, 0, "${A} b/prices.json")
}

func TestConfigInit_WritesNothingIfThePricesFail(t *testing.T) {
	t.Chdir(t.TempDir())
	url := startPriceServer(t)
	for source, reason := range map[string]string{
		url + "/missing":      "status 404",
		url + "/page":         "a web page",
		url + "/cut":          "unexpected EOF",
		url + "/large":        "32 MiB",
		url + "/loop":         "redirected",
		"file:///prices.json": "https://",
		"missing.json":        "missing.json",
	} {
		inFolder(t, nil, "config", "init", "-f", "new/andon.yaml", "--prices", source).want(t, 1, reason, "Nothing was written.\n", ".json).\n")
	}
	inFolder(t, nil, "config", "init", "--prices", "").want(t, 2, "--prices")
	inFolder(t, nil, "config", "init", "--prices", url+"/table", "-f", "-").want(t, 2, "-f FILE")
	inFolder(t, nil, "config", "init", "--prices", url+"/table", "-f", "prices.json").want(t, 2, "another name")
	inFolder(t, nil, "config", "init", "--prices", url+"/table", "-f", strings.Repeat("x", 300)).want(t, 1) // too long for a file's name
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the folder has %v: %v", files, err)
	}
}
