package setup

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

const providerKey = "secret-of-the-provider"

// mockProviders has the variables that lead to providers in memory.
type mockProviders map[string]string

func (m mockProviders) add(t *testing.T, provider, basePath string, handler http.HandlerFunc) {
	server := bubble.NewServer(t, handler)
	t.Cleanup(server.Close)
	m[variableName(provider)+"_API_KEY"] = providerKey
	m[variableName(provider)+"_BASE_URL"] = server.URL + basePath
}

// discover takes the steps of config init --discover, and checks that the file is valid.
func (m mockProviders) discover(t *testing.T, named ...string) (f *File, warnings string) {
	t.Helper()
	getenv := func(name string) string { return m[name] }
	found := Found(named, func(name string) (string, bool) { return m[name], m[name] != "" })
	f = New(found)
	f.ApplyBaseURLs(found, getenv)
	all, err := f.DiscoverModels(t.Context(), bubble.Network(t), found, getenv)
	if err != nil {
		t.Fatal(err)
	}
	f.AddChatEntries()
	warnings = strings.Join(all, "\n")
	if strings.Contains(f.String()+warnings, providerKey) {
		t.Errorf("the key is shown:\n%s\n%s", warnings, f)
	}
	expectValidFile(t, f)
	return f, warnings
}

// expectValidFile checks that Andon can start with a file, and reads the names as they were meant.
func expectValidFile(t *testing.T, f *File) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "andon.yaml")
	if err := os.WriteFile(name, []byte(f.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	keys := slicesx.Map(Providers, func(p Provider) string { return p.Variables[0] })
	loaded, err := config.Load(config.Options{File: name, Lookup: environment(keys...)})
	if err == nil {
		err = loaded.CheckServe()
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, f)
	}
	if got := listNames(loaded.Gateway.Models); !slices.Equal(got, listNames(f.Models)) {
		t.Errorf("the file is read with the names %q:\n%s", got, f)
	}
}

func listNames(models []settings.Model) []string {
	return slicesx.Map(models, func(m settings.Model) string { return m.Name })
}

func respondWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func respondWithModels(names ...string) http.HandlerFunc {
	items := slicesx.Map(names, func(name string) map[string]string { return map[string]string{"id": name} })
	body, _ := json.Marshal(map[string]any{"data": items})
	return respondWith(http.StatusOK, string(body))
}

func numberModels(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("model%d", i))
	}
	return names
}

func expectEntries(t *testing.T, f *File, want string) {
	t.Helper()
	got := "\n"
	for i := range f.Models {
		got += strings.TrimPrefix(flow("", modelFields(&f.Models[i])), "    - ")
	}
	if got != want {
		t.Errorf("got the entries:%swant:%s", got, want)
	}
}

func TestDiscover_AsksEachProviderInItsOwnWay(t *testing.T) {
	t.Parallel()
	paths := map[string]string{
		"gemini": "/v1beta/models", "groq": "/openai/v1/models", "openrouter": "/api/v1/models", "fireworks": "/inference/v1/models",
	}
	for _, p := range Providers {
		t.Run(p.Name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				header, key, body := "Authorization", "Bearer "+providerKey, `{"data":[{"id":"big"}]}`
				want := []string{"big"}
				switch p.Name {
				case "anthropic":
					header, key = "X-Api-Key", providerKey
				case "gemini":
					header, key, body = "X-Goog-Api-Key", providerKey, `{"models":[{"name":"models/big"}]}`
				case "together":
					body = ` [{"id":"big"}]`
				case "perplexity":
					want = append(want, "sonar")
				}
				path, isSpecial := paths[p.Name]
				if !isSpecial {
					path = "/v1/models"
				}
				mocks := mockProviders{}
				mocks.add(t, p.Name, "", func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path != path || r.Header.Get(header) != key || strings.Contains(r.URL.RawQuery, providerKey) {
						t.Errorf("the provider got %s with %v", r.URL, r.Header)
					}
					fmt.Fprint(w, body)
				})
				f, warnings := mocks.discover(t)
				if got := listNames(f.Models); !slices.Equal(got, want) || warnings != "" {
					t.Errorf("got %v and the warnings %q", got, warnings)
				}
			})
		})
	}
}

func TestDiscover_ReadsAllPages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		mocks := mockProviders{}
		mocks.add(t, "anthropic", "/v1", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/models" || r.Header.Get("Anthropic-Version") == "" {
				t.Errorf("Anthropic got %s with %v", r.URL, r.Header)
			}
			fmt.Fprint(w, map[string]string{
				"":  `{"data":[{"id":"claude-x-20260101"},{"id":"claude-haiku-5-5-20260101"}],"has_more":true,"last_id":"a"}`,
				"a": `{"data":[{"id":"claude-x"},{"id":"claude-y-20260101"}],"has_more":false,"last_id":"b"}`,
			}[r.URL.Query().Get("after_id")])
		})
		mocks.add(t, "gemini", "", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, map[string]string{
				"":     `{"models":[{"name":"models/gemini-x-001"},{"name":"models/embed","supportedGenerationMethods":["embedContent"]}],"nextPageToken":"a+b="}`,
				"a+b=": `{"models":[{"name":"models/gemini-x","supportedGenerationMethods":["generateContent"]},{"name":"models/gemini-x-chat"}]}`,
			}[r.URL.Query().Get("pageToken")])
		})
		f, _ := mocks.discover(t)
		expectEntries(t, f, `
{name: claude-haiku-5-5, upstream: anthropic}
{name: claude-x, upstream: anthropic}
{name: claude-y, upstream: anthropic}
{name: embed, upstream: gemini}
{name: gemini-x, upstream: gemini}
{name: gemini-x-chat, upstream: gemini}
{name: claude-haiku-5-5-chat, upstream: anthropic-chat, upstream_model: claude-haiku-5-5, same_as: claude-haiku-5-5}
{name: claude-x-chat, upstream: anthropic-chat, upstream_model: claude-x, same_as: claude-x}
{name: claude-y-chat, upstream: anthropic-chat, upstream_model: claude-y, same_as: claude-y}
{name: gemini-x-chat-2, upstream: gemini-chat, upstream_model: gemini-x, same_as: gemini-x}
{name: gemini-x-chat-chat, upstream: gemini-chat, upstream_model: gemini-x-chat, same_as: gemini-x-chat}
`)
	})
}

func TestDiscover_QuotesOrLeavesOutOddNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		mocks := mockProviders{}
		mocks.add(t, "openai", "", respondWithModels("null", "1.50", "a:free", "@cf/b", "c#d", "null",
			"", "${OPENAI_API_KEY}", "a\nb: c", "a b", "a,b", "--all", strings.Repeat("x", 201), "for-"+providerKey))
		f, warnings := mocks.discover(t)
		want := []string{"1.50", "@cf/b", "a:free", "c#d", "null"}
		if got := listNames(f.Models); !slices.Equal(got, want) || !strings.Contains(warnings, "Left out 8 models of openai") {
			t.Errorf("got %q and the warnings %q", got, warnings)
		}
	})
}

func TestDiscover_KeepsTheDefaultsOfAFailingProvider(t *testing.T) {
	t.Parallel()
	for want, handler := range map[string]http.HandlerFunc{
		"within 20 seconds":       func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"Check OPENAI_API_KEY":    respondWith(401, "Incorrect API key: "+providerKey),
		"status 404":              respondWith(404, ""),
		"status 503":              respondWith(503, ""),
		"not a list of models":    respondWith(200, "<html>"+providerKey),
		"is not a list":           respondWith(200, `{"data":[{"id":"a"}],"has_more":true}`),
		"no usable model":         respondWithModels(),
		"larger than 16 MiB":      respondWith(200, `{"data":[{"id":"a"}]}`+strings.Repeat(" ", maxListBytes)),
		"more than 100 pages":     respondWith(200, `{"data":[{"id":"a"}],"has_more":true,"last_id":"a"}`),
		"more than 10000 names":   respondWithModels(numberModels(maxListedNames + 1)...),
		"more than 2000 models":   respondWithModels(numberModels(maxDiscoveredNames)...),
		"the response is invalid": respondWithoutHTTP,
	} {
		t.Run(want, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				mocks := mockProviders{}
				mocks.add(t, "openai", "", handler)
				mocks.add(t, "xai", "", respondWithModels("other"))
				f, warnings := mocks.discover(t)
				if got := listNames(f.Models); !slices.Equal(got, []string{"gpt-5.4-mini", "gpt-5.5", "other"}) {
					t.Errorf("got %v", got)
				}
				if !strings.HasPrefix(warnings, "Could not list the models of openai") || !strings.Contains(warnings, want) {
					t.Errorf("got the warnings %q", warnings)
				}
			})
		})
	}
}

func respondWithoutHTTP(w http.ResponseWriter, _ *http.Request) {
	connection, _, _ := http.NewResponseController(w).Hijack()
	defer connection.Close()
	fmt.Fprint(connection, providerKey+"\r\n\r\n")
}

func TestDiscover_SendsAKeyOnlyToItsProvider(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		refuse := func(_ http.ResponseWriter, r *http.Request) { t.Errorf("unexpected request for %s", r.URL) }
		elsewhere := bubble.NewServer(t, http.HandlerFunc(refuse))
		defer elsewhere.Close()
		mocks := mockProviders{}
		mocks.add(t, "anthropic", "", http.RedirectHandler(elsewhere.URL, http.StatusTemporaryRedirect).ServeHTTP)
		mocks.add(t, "openai", "?token=1", refuse)
		mocks.add(t, "xai", "", refuse)
		delete(mocks, "XAI_API_KEY")
		mocks.add(t, "groq", "", refuse)
		mocks["GROQ_API_KEY"] = "ak_" + strings.Repeat("A", 43)
		mocks["MISTRAL_API_KEY"] = providerKey
		mocks["MISTRAL_BASE_URL"] = "https://example.openai.azure.com" // The network in memory has no such host.
		_, warnings := mocks.discover(t, "xai")
		for _, want := range []string{"has an Andon API key", "Azure lists", "redirect", "Correct or unset OPENAI_BASE_URL", "XAI_API_KEY is not set"} {
			if !strings.Contains(warnings, want) {
				t.Errorf("the warnings lack %q:\n%s", want, warnings)
			}
		}
	})
}

func TestDiscover_EndsWhenInterrupted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		mocks := mockProviders{}
		mocks.add(t, "openai", "", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		getenv := func(name string) string { return mocks[name] }
		f := New(Providers[:1])
		f.ApplyBaseURLs(Providers[:1], getenv)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := f.DiscoverModels(ctx, bubble.Network(t), Providers[:1], getenv); err == nil {
			t.Error("an interrupted discovery went on with the defaults")
		}
	})
}

func TestArrangeModels_SeveralProviders(t *testing.T) {
	t.Parallel()
	f := &File{Models: arrangeModels([]settings.Model{{Name: "local", Upstream: "vllm"}}, []*modelList{
		{provider: "openai", names: []string{"ft:big-0125:acme::a", "big-0125", "big-latest", "big-0301", "big", "big-mini", "old-0613", "ft:gone:acme::b"}},
		{provider: "groq", names: []string{"big", "big-0125", "big-0601", "local", "big-mini-0101", "ft:big-mini:acme::c"}},
		{provider: "openrouter", names: []string{"openai/big-mini", "openai/big-mini-0202", "openai/big-0301"}},
	})}
	expectEntries(t, f, `
{name: big, upstream: openai, versions: [{version: big-0301}]}
{name: big-mini, upstream: openai}
{name: "ft:gone:acme::b", upstream: openai}
{name: old-0613, upstream: openai}
{name: big-groq, upstream: groq, upstream_model: big, same_as: big, versions: [{version: big-0601}]}
{name: big-mini-0101, upstream: groq, same_as: big-mini-0101}
{name: "ft:big-mini:acme::c", upstream: groq, base: big-mini}
{name: local-groq, upstream: groq, upstream_model: local, same_as: local}
{name: openai/big-0301, upstream: openrouter, same_as: big-0301}
{name: openai/big-mini, upstream: openrouter, same_as: big-mini, versions: [{version: openai/big-mini-0202}]}
{name: local, upstream: vllm}
`)
}

// FuzzModelList checks that any lists give a valid file.
func FuzzModelList(f *testing.F) {
	f.Add(`{"data":[{"id":"a"},{"id":"a-0125"}]}`, `[{"id":"a"},{"id":"x/a"},{"id":"x/a-001"},{"id":"${A}"}]`, `[{"id":"a-groq"},{"id":"x/a"}]`)
	f.Add(`{"models":[{"name":"models/a"},{"name":"ft:a:b"}]}`, `{"data":[{"id":"a-latest"}]}`, `[{"id":"a-latest"},{"id":"ft:a:b"}]`)
	f.Fuzz(func(t *testing.T, first, second, third string) {
		providers := []string{"anthropic", "groq", "xai"}
		var lists []*modelList
		for i, body := range []string{first, second, third} {
			list := &modelList{provider: providers[i], lacksChat: map[string]bool{}}
			if _, err := list.addPage([]byte(body), providerKey); err != nil || len(list.names) == 0 {
				return
			}
			lists = append(lists, list)
		}
		file := New(Found(providers, environment()))
		file.Models = arrangeModels(nil, lists)
		file.AddChatEntries()
		expectValidFile(t, file)
	})
}

func TestArrangeModels_LinksTheNamesThatAListDeclaresToBeOneModel(t *testing.T) {
	t.Parallel()
	list := &modelList{provider: "mistral", synonyms: map[string][]string{}}
	const page = `{"data":[{"id":"large-2512","aliases":["large-latest"]},{"id":"large-latest","aliases":["large-2512"]},` +
		`{"id":"large-2411"},{"id":"maker/small-4","canonical_slug":"maker/4-small-20260217"}]}`
	if _, err := list.addPage([]byte(page), ""); err != nil {
		t.Fatal(err)
	}
	want := []settings.Model{
		{Name: "large-2411", Upstream: "mistral"},
		{Name: "large-latest", Upstream: "mistral", Version: "large-2512"},
		{Name: "maker/small-4", Upstream: "mistral", Versions: []settings.Version{{Version: "maker/4-small-20260217"}}},
	}
	if got := arrangeModels(nil, []*modelList{list}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}
