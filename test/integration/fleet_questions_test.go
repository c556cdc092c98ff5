package integration

import (
	"encoding/json/jsontext"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// pairConditions are the states of gw-2 in which each question is asked.
var pairConditions = map[string]func(*pair){
	"healthy": func(*pair) {},
	"frozen":  func(p *pair) { p.second.isFrozen.Store(true) },
	"stale":   (*pair).disconnectSecond,
	"removed": (*pair).removeSecond,
}

// question is a call of the API that makes the control plane ask gateways.
type question struct {
	askers string // the functions that build its registry.Question, as package.function
	call   string // REQUEST-1 and REQUEST-2 stand for the requests of gw-1 and gw-2.
	gapsIn string // the members that name gaps, at any depth; errors and the header of exports count too

	noGap map[string]string // why a condition leaves no gap
}

// questions has everything that the control plane asks gateways, except for unreported.
var questions = []question{
	{askers: "fleet.Explain", call: "GET /requests/REQUEST-2", gapsIn: "silent"},
	{askers: "readiness.traffic", call: "GET /readiness/observed", gapsIn: "traffic_gap"},
	{askers: "related.ask", call: "GET /requests?like=REQUEST-1", gapsIn: "missing"},
	{askers: "evidence.askPoints evidence.askPoint", call: `POST /evidence {"models":["sim-large"],"reason":"r"}`, gapsIn: "missing"},
	{askers: "transcripts.listGateways transcripts.askGateway", call: readSession, gapsIn: "missing"},
	{askers: "transcripts.searchGateways transcripts.askForPage", call: `POST /transcripts/search {"pattern":"hello","incident":"i-1","reason":"r"}`, gapsIn: "missing"},
	{askers: "traffic.askGateways", call: "GET /requests", gapsIn: "missing"},
	{askers: "traffic.chooseGateways", call: "GET /requests?format=jsonl"},
	{askers: "traffic.count", call: "GET /traffic", gapsIn: "missing"},
	{call: "GET /usage", gapsIn: "missing"},
	{call: "GET /agents", gapsIn: "missing"},
	{askers: "traffic.listSources", call: "GET /points/gw-2/report"},
	{askers: "usage.requestDelivery", call: "GET /usage/customers", gapsIn: "missing", noGap: map[string]string{
		"frozen": "it hears no question, but still delivers its totals", "removed": "it delivered its totals when it shut down"}},
	{askers: "callers.findJobs", call: "GET /works", gapsIn: "disconnected", noGap: map[string]string{
		"removed": "the control plane has its running jobs",
		"frozen":  "the list counts the gateways that have answered, instead of naming the others"}},
	{askers: "preview.askAlone", call: `POST /corrections/preview {"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`, gapsIn: "missing"},
	{askers: "preview.askTogether", call: `POST /proposals {"threat":"overload","scope":{"all":true}}`, gapsIn: "missing"},
	{askers: "fleet.Baseline", gapsIn: "warnings",
		call: `POST /restorations {"corrections":["c-1"],"reason":"r","steps":[{"share":1,"pass":"error_rate <= before.error_rate"}]}`},
}

// unreported says, for each other function that asks gateways, why no gap can be taken for an answer.
var unreported = map[string]string{
	"containment.askGateways":    "A gap makes the counts unknown, which TestCampaign_CountsAreUnknownWithoutAGateway tests.",
	"containment.findNovelties":  "The count that follows it has the same gap, which turns the advice into a preview.",
	"limits.askGateways":         "A gap marks the use as incomplete, which TestLimit_WithAShortWindowShowsItsUse tests.",
	"preview.AddDetectorTest":    "It only adds a warning to a preview, which names its own gaps.",
	"preview.addHit":             "It only adds recipients to those of the table of usage, and passes its gaps on to the notice.",
	"preview.askAboutScripts":    "It looks for doubts, and an incomplete round clears none.",
	"registry.ListLosses":        "It asks nobody, and only returns gaps.",
	"registry.ListStoredLosses":  "It asks nobody, and only returns gaps.",
	"requeststore.askForBatch":   "A gateway that does not answer keeps its position, and is asked again.",
	"responses.askForRecords":    "Only a record can fail a stop, and a gateway that may still answer is asked again.",
	"appeals.mayGatewayReturn":   "TestAppeal_WaitsForTheGatewayOfItsRequest tests it.",
	"probes.Route":               "It relays a probe through one gateway, and a gap is that probe's error.",
	"namedlist.namesOf":          "A pseudonym that no gateway names is reported as unnamed, whatever the reason.",
	"drills.findCheckedGateways": "It credits only the gateways that confirm a request of the running check.",
	"fleet.AskAboutPrompts":      "It asks about the present, and any gap keeps a change from counting as gone back. The preview of a rollback names its gaps.",
}

func TestQuestions_NameTheirGaps(t *testing.T) {
	t.Parallel()
	for condition, enter := range pairConditions {
		t.Run(condition, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p := startPair(t)
				p.run(`POST /corrections {"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
				time.Sleep(time.Second)
				enter(p)
				for _, q := range questions {
					gaps := p.askForGaps(q)
					want := condition != "healthy" && q.noGap[condition] == ""
					if strings.Contains(gaps, "gw-2") != want {
						t.Errorf("%s: should name gw-2: %t, but reports: %s", q.call, want, gaps)
					}
				}
			})
		})
	}
}

// askForGaps returns the part of a question's result that reports gaps.
func (p *pair) askForGaps(q question) string {
	call := strings.NewReplacer("REQUEST-1", p.first.request, "REQUEST-2", p.second.request).Replace(q.call)
	response, body := p.try(call)
	if response.StatusCode >= 300 {
		if !strings.Contains(body, "gw-2") {
			p.t.Errorf("%s failed for another reason than a gap: %s", call, body)
		}
		return body
	}
	if q.gapsIn == "" {
		return strings.Join(slices.Concat(response.Header.Values(api.HeaderMissing), response.Trailer.Values(api.HeaderMissing)), " ")
	}
	var gaps strings.Builder
	for _, rest := range strings.Split(body, `"`+q.gapsIn+`":`)[1:] {
		gaps.Write(require(jsontext.NewDecoder(strings.NewReader(rest)).ReadValue()))
	}
	return gaps.String()
}

func TestQuestions_NoneIsLeftOut(t *testing.T) {
	t.Parallel()
	listed := slices.Collect(maps.Keys(unreported))
	for _, q := range questions {
		listed = append(listed, strings.Fields(q.askers)...)
	}
	found := findAskers()
	for _, name := range found {
		if !slices.Contains(listed, name) {
			t.Errorf("%s asks gateways; add a row to questions", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(found, name) {
			t.Errorf("%s no longer asks gateways; remove it from this file", name)
		}
	}
}

// findAskers returns the functions of the control plane that build a registry.Question.
func findAskers() (names []string) {
	sources := os.DirFS("../../internal/control")
	require(0, fs.WalkDir(sources, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file := require(parser.ParseFile(token.NewFileSet(), name, require(fs.ReadFile(sources, name)), parser.SkipObjectResolution))
		for _, declaration := range file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if ok && buildsQuestion(file.Name.Name, function) {
				names = append(names, file.Name.Name+"."+function.Name.Name)
			}
		}
		return nil
	}))
	return names
}

// buildsQuestion reports whether a function of a package has a literal of registry.Question.
func buildsQuestion(packageName string, function *ast.FuncDecl) bool {
	for node := range ast.Preorder(function) {
		literal, ok := node.(*ast.CompositeLit)
		if !ok || literal.Type == nil {
			continue
		}
		name := types.ExprString(literal.Type)
		if name == "registry.Question" || name == "Question" && packageName == "registry" {
			return true
		}
	}
	return false
}
