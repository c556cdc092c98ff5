//go:build real

package realtest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// modelMakers are the providers in LiteLLM's table that list their own models. The last three list open models under
// the names of their makers' repositories.
var modelMakers = strings.Fields(`anthropic openai gemini deepseek mistral cohere cohere_chat ai21 amazon_nova meta meta_llama
	moonshot minimax zai xai dashscope stability deepinfra nebius together_ai`)

// cloudModel is one ID of Bedrock or Vertex AI in LiteLLM's table.
type cloudModel struct {
	cloud, id string
	entry     string   // its name in Andon
	makers    []string // the names in the makers' own entries that mean the same model

	hasNoMaker bool // the table has no such entry, so makers has the trimmed ID
}

// The test's own idea of a name is a bag of words, which shares no code and no method with Andon's.
var (
	wordOfName = regexp.MustCompile(`[a-z]+|[0-9]+`)
	dateOfName = regexp.MustCompile(`[-@](?:20[0-9]{2}-?[0-9]{2}-?[0-9]{2}|[0-9]{2}-20[0-9]{2}|[0-9]{4}|00[0-9]|latest)\b|@default`)
	// notAName matches what sellers add to a name.
	notAName = regexp.MustCompile(`^.*/|^meta-|-fp8$|-maas$|-1:0$|-v1(?::[0-9])?$|[-.:]0$`)
	// vendorOf matches the prefix and the vendor. The vendor stays if only a version follows it.
	vendorOf = regexp.MustCompile(`^(?:[a-z-]+\.)?[a-z][a-z0-9]+\.([a-z]{2}|j2)|^[a-z-]+\.([a-z]+\.)`)
	// optionalWords matches what one seller of an open model writes and another leaves out.
	optionalWords = regexp.MustCompile(`-(?:instruct|it|[0-9]+e)\b`)
	sizeOfModel   = regexp.MustCompile(`-[0-9]+b\b`)
)

// trimName returns a name or an ID without its prefix, vendor, date and revision.
func trimName(name string) string {
	name = strings.ToLower(name)
	name = strings.Replace(name, "20241022-v2", "20241022-v1", 1) // AWS's second release of one dated model
	name = vendorOf.ReplaceAllString(notAName.ReplaceAllString(name, ""), "$1$2")
	return dateOfName.ReplaceAllString(name, "")
}

func listWords(name string, ignored ...*regexp.Regexp) string {
	name = trimName(name)
	if sizeOfModel.MatchString(name) {
		for _, words := range ignored {
			name = words.ReplaceAllString(name, "")
		}
	}
	return strings.TrimSuffix(strings.Join(wordOfName.FindAllString(name, -1), " "), " 0")
}

// findMakersNames returns the makers' names for an ID. If none has the same words, it returns those that only add or
// leave out optional words. A dated name counts only if the ID has that date.
func findMakersNames(id string, names []string) []string {
	digits := func(text string) string { return strings.Trim(dateOfName.FindString(text), "-@") }
	words, shortened := listWords(id), listWords(id, optionalWords, sizeOfModel)
	var same, similar []string
	for _, name := range names {
		if digits(name) != "" && digits(name) != digits(id) {
			continue
		}
		if own := listWords(name); own == words {
			same = append(same, name)
		} else if own == shortened || listWords(name, optionalWords) == words {
			similar = append(similar, name)
		}
	}
	if same != nil {
		return same
	}
	return similar
}

// readCloudModels returns every ID of the two clouds in the installed LiteLLM's table.
func readCloudModels(t *testing.T) (models []cloudModel) {
	bin := pythonEnvironment(t, "litellm", "litellm[proxy]==1.108.22")
	files, _ := filepath.Glob(filepath.Join(bin, "../lib/python*/site-packages/litellm/model_prices_and_context_window_backup.json"))
	if len(files) != 1 {
		t.Fatalf("LiteLLM has the price tables %q", files)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	clouds, makers := map[string]string{}, map[string]bool{}
	for key, entry := range decode[map[string]map[string]any](t, string(text)) {
		provider, _ := entry["litellm_provider"].(string)
		last := key[strings.LastIndexByte(key, '/')+1:] // The key may begin with a region or an image size.
		switch {
		case strings.HasPrefix(provider, "bedrock"):
			clouds[last] = "bedrock"
		case strings.HasPrefix(provider, "vertex_ai"):
			clouds[strings.TrimPrefix(key, "vertex_ai/")+" "] = "vertex" // The space keeps it apart from Bedrock's.
		case slices.Contains(modelMakers, provider) && !strings.HasPrefix(key, "ft:"):
			makers[last] = true
		}
	}
	names := slices.Sorted(maps.Keys(makers))
	for i, key := range slices.Sorted(maps.Keys(clouds)) {
		id := strings.TrimSpace(key)
		m := cloudModel{cloud: clouds[key], id: id, entry: fmt.Sprint("entry_", i), makers: findMakersNames(id, names)}
		if m.makers == nil {
			m.hasNoMaker = true
			m.makers = []string{strings.NewReplacer("deepseek.", "deepseek-", ":", ".").Replace(trimName(id))}
			if strings.HasSuffix(id, "-v1") { // Without a colon, this may be the model's own version.
				m.makers[0] += "-v1"
			}
		}
		models = append(models, m)
	}
	return models
}

func configureClouds(models ...cloudModel) string {
	config := `gateway:
  upstreams:
    - {name: bedrock, wire: bedrock, base_url: "http://127.0.0.1:1", key: k}
    - {name: vertex, wire: vertex, base_url: "http://127.0.0.1:1", key: k, project: acme, location: global}
  models:
`
	for _, m := range models {
		config += fmt.Sprintf("    - {name: %s, upstream: %s, upstream_model: %q}\n", m.entry, m.cloud, m.id)
	}
	return config
}

// suggestsSameAs reports whether Andon warns about a configuration that has only this model.
func (m cloudModel) suggestsSameAs(t *testing.T, dir string) bool {
	writeFile(t, filepath.Join(dir, "andon.yaml"), configureClouds(m))
	check := exec.Command(andonProgram, "config", "print")
	check.Dir = dir
	out, err := check.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", m.id, err, out)
	}
	return regexp.MustCompile(`(?m)^warning: .*same_as`).Match(out)
}

// listRefusals returns the corrections that refuse a request for the model.
func (m cloudModel) listRefusals(t *testing.T, a *installation) []string {
	path, body := "/model/"+m.entry+"/converse", `{"messages":[{"role":"user","content":[{"text":"hello"}]}]}`
	if m.cloud == "vertex" {
		path = "/v1/projects/acme/locations/global/endpoints/openapi/chat/completions"
		body = `{"model":"` + m.entry + `","messages":[{"role":"user","content":"hello"}]}`
	}
	return regexp.MustCompile(`\bc-[0-9]+\b`).FindAllString(send(t, "POST", a.gateway+path, body, bearer(a.key)).body, -1)
}

// TestModelIDs stops every name that a maker's own entry in LiteLLM's table has for a model on Bedrock or Vertex AI.
func TestModelIDs(t *testing.T) {
	models := readCloudModels(t)
	a := startAndon(t, configureClouds(models...))
	stops := map[string]string{} // by name; empty if Andon knows no such model
	for _, m := range models {
		for _, name := range m.makers {
			if _, isStopped := stops[name]; isStopped {
				continue
			}
			stops[name] = ""
			out, err := a.tryRun("stop", name, "--level", "L1", "--wait", "0", "--reason", "a test of names", "-o", "json")
			if err == nil {
				stops[name] = decode[struct{ ID string }](t, out).ID
			} else if !strings.Contains(out+err.Error(), "No gateway serves") {
				t.Fatal(err)
			}
		}
	}
	a.correct(t, "block", "org=globex") // This waits until the gateway has all stops.
	counts, dir := map[string]int{}, t.TempDir()
	for _, m := range models {
		refusals := m.listRefusals(t, a)
		missed := slices.DeleteFunc(slices.Clone(m.makers), func(name string) bool { return slices.Contains(refusals, stops[name]) })
		source := "with a maker's entry, "
		if m.hasNoMaker {
			source = "without one, "
		}
		switch {
		case len(missed) == 0:
			counts[source+"reached"]++
		case m.suggestsSameAs(t, dir):
			counts[source+"warned"]++
		default:
			t.Errorf("A stop of %q misses %s on %s, and Andon does not warn.", missed, m.id, m.cloud)
		}
		for name, id := range stops {
			if slices.Contains(refusals, id) && listWords(name) != listWords(m.id) {
				t.Errorf("A stop of %s reaches %s, which is another model.", name, m.id)
			}
		}
	}
	t.Logf("%d IDs, %d names of makers: %v", len(models), len(stops), counts)
	checkSharedNames(t, a, models)
}

// checkSharedNames checks that IDs for which Andon derives one name differ only in their place, date or revision.
func checkSharedNames(t *testing.T, a *installation, models []cloudModel) {
	type entry struct {
		Name   string
		SameAs string `json:"same_as"`
	}
	derived := map[string]string{}
	for _, e := range runJSON[struct{ Models []entry }](t, a, "models").Models {
		derived[e.Name] = e.SameAs
	}
	firstID := map[string]string{}
	for _, m := range models {
		name := derived[m.entry]
		if name == "" {
			t.Errorf("Andon derives no name from %s.", m.id)
		} else if other, isTaken := firstID[name]; !isTaken {
			firstID[name] = m.id
		} else if listWords(other) != listWords(m.id) {
			t.Errorf("%s and %s share the name %s.", other, m.id, name)
		}
	}
	t.Logf("Andon derives %d names.", len(firstID))
}
