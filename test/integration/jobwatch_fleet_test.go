package integration

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

const jobsConfig = `
gateway:
  upstreams:
    - {name: sim, wire: all, account: pass, base_url: "` + apptest.ProviderURL + `"}
  models:
    - {name: sim-large, upstream: sim}
    - {name: sim-small, upstream: sim}
`

// These stand for the oldest gateway, the next one, and the provider itself.
const (
	firstGateway  = 0
	secondGateway = 1
	atProvider    = -1
)

// jobFleet is an installation with two gateways and one caller.
type jobFleet struct {
	*apptest.Installation
	t   *testing.T
	key string
}

func runJobFleet(t *testing.T, config string, test func(t *testing.T, f *jobFleet)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 2, Config: config})
		test(t, &jobFleet{in, t, in.CreateKey("acme")})
	})
}

// jobReply is what the caller gets.
type jobReply struct {
	ID     string `json:"id"`
	Status string `json:"status"`
	Output string `json:"output_file_id"`

	code   int
	header http.Header
	body   string
}

// send makes a request, and then lets a millisecond pass.
func (f *jobFleet) send(to int, method, path, contentType, body string) jobReply {
	f.t.Helper()
	base := apptest.ProviderURL
	if to != atProvider {
		base = "http://" + f.ListGateways()[to] + ":8080"
	}
	request, _ := http.NewRequest(method, base+path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+f.key)
	if contentType != "" {
		request.Header.Set("Content-Type", contentType)
	}
	response, err := bubble.Client(f.t).Do(request)
	if err != nil {
		f.t.Fatal(err)
	}
	defer response.Body.Close()
	data, _ := io.ReadAll(response.Body)
	got := jobReply{code: response.StatusCode, header: response.Header, body: string(data)}
	json.Unmarshal(data, &got)
	time.Sleep(time.Millisecond)
	return got
}

func (f *jobFleet) requireID(got jobReply) string {
	f.t.Helper()
	if got.code != http.StatusOK || got.ID == "" {
		f.t.Fatalf("the caller got %d %s", got.code, got.body)
	}
	return got.ID
}

// upload returns the ID of a file whose batch takes five minutes.
func (f *jobFleet) upload(to int, model string) string {
	f.t.Helper()
	return f.uploadWithMaximum(to, model, 100)
}

func (f *jobFleet) uploadWithMaximum(to int, model string, tokens int) string {
	f.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	form.WriteField("purpose", "batch")
	file, _ := form.CreateFormFile("file", "requests.jsonl")
	fmt.Fprintf(file, `{"custom_id":"a","method":"POST","url":"/v1/chat/completions","body":{"model":%q,"max_tokens":%d,"user":"user-1",`+
		`"messages":[{"role":"user","content":"sim: tokens=30 interval=10s"}]}}`+"\n", model, tokens)
	form.Close()
	return f.requireID(f.send(to, "POST", "/v1/files", form.FormDataContentType(), body.String()))
}

func (f *jobFleet) requestBatch(to int, file string) jobReply {
	return f.send(to, "POST", "/v1/batches", "application/json", `{"input_file_id":"`+file+`","endpoint":"/v1/chat/completions","completion_window":"24h"}`)
}

func (f *jobFleet) startBatch(to int, file string) string {
	f.t.Helper()
	return f.requireID(f.requestBatch(to, file))
}

// apply runs a command that applies a correction, and gives it time to work.
func (f *jobFleet) apply(args ...string) string {
	f.t.Helper()
	output, _ := f.RunCommand(append(args, "--reason", "test", "--yes")...)
	f.t.Log(output)
	time.Sleep(5 * time.Second)
	return output
}

func (f *jobFleet) expectStatus(batch, want string) {
	f.t.Helper()
	if got := f.send(atProvider, "GET", "/v1/batches/"+batch, "", ""); got.Status != want {
		jobs, _ := f.RunCommand("callers", "jobs")
		f.t.Errorf("the provider has %s as %q, want %q\n%s", batch, got.Status, want, jobs)
	}
}

// expectDoubt checks the first correction. If want is empty, that must be verified.
func (f *jobFleet) expectDoubt(want string) {
	f.t.Helper()
	output, _ := f.RunCommand("corrections", "show", "c-1", "-o", "json")
	var shown api.Correction
	if err := json.Unmarshal([]byte(output), &shown); err != nil || shown.Assessment == nil {
		f.t.Fatal(err, output)
	}
	got := shown.Assessment
	hasDoubt := len(got.Doubts) == 1 && got.Doubts[0].Code == api.DoubtJobRunning && strings.Contains(got.Doubts[0].Text, want)
	if want == "" && got.Verdict != api.VerdictVerified || want != "" && !hasDoubt {
		f.t.Errorf("got %+v, want the doubt %q", got, want)
	}
}

func TestBatch_MakesItsCallerACustomerAfterARollingUpdate(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		f.RunCommand("callers", "contacts", "create", "--org", "acme", "--email", "desk@acme.example")
		f.startBatch(secondGateway, f.upload(firstGateway, "sim-large"))
		f.key = f.CreateKey("globex")
		f.RunCommand("callers", "contacts", "create", "--org", "globex", "--email", "desk@globex.example")
		f.startBatch(secondGateway, f.upload(firstGateway, "sim-small"))
		f.RollOut(jobsConfig)

		usage, _ := f.RunCommand("callers", "usage", "--model", "sim-large")
		if !regexp.MustCompile(`VERSIONS\nacme +1 +1 +1 .*\nThe period`).MatchString(usage) {
			t.Errorf("want only acme, with one served request:\n%s", usage)
		}
		f.apply("stop", "sim-large")
		notice, _ := f.RunCommand("notices", "send", "--to", "customers", "--incident", "c-1", "--preview")
		if !strings.Contains(notice, "desk@acme.example") || strings.Contains(notice, "globex") {
			t.Errorf("want a notice only to acme:\n%s", notice)
		}
	})
}

func TestBatch_UsesADifferentGatewayForEachStep(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		batch := f.startBatch(secondGateway, f.upload(firstGateway, "sim-small"))
		large := f.upload(firstGateway, "sim-large")
		f.apply("stop", "sim-large")
		f.expectStatus(batch, "in_progress")
		f.expectDoubt("")
		f.startBatch(secondGateway, f.upload(firstGateway, "sim-small"))
		if got := f.requestBatch(secondGateway, large); got.code != 503 || got.header.Get("X-Should-Retry") != "false" {
			t.Errorf("a batch of the stopped model: %+v", got)
		}

		time.Sleep(6 * time.Minute)
		results := f.send(firstGateway, "GET", "/v1/batches/"+batch, "", "").Output
		if got := f.send(secondGateway, "GET", "/v1/files/"+results+"/content", "", ""); got.code != 200 {
			t.Errorf("the results: %+v", got)
		}
		f.send(secondGateway, "DELETE", "/v1/files/"+large, "", "")
		jobs, _ := f.RunCommand("callers", "jobs")
		if strings.Count(jobs, batch) != 1 || strings.Count(jobs, "ended") != 1 || strings.Contains(jobs, large) {
			t.Error(jobs)
		}
	})
}

func TestBatch_FitsALimitAtAnotherGateway(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		file := f.upload(firstGateway, "sim-small")
		f.apply("limit", "sim-small", "--requests", "2/1h", "--per", "org")
		f.startBatch(secondGateway, file)
		f.RollOut(jobsConfig)
		f.startBatch(firstGateway, file)
		if got := f.requestBatch(secondGateway, file); got.code != 429 {
			t.Errorf("the third batch: %+v", got)
		}
	})
}

func TestStop_CancelsTheBatchOfAnotherGateway(t *testing.T) {
	for name, lose := range map[string]func(*jobFleet){
		"rolling update": func(f *jobFleet) { f.RollOut(jobsConfig) },
		"everything restarts": func(f *jobFleet) {
			f.RemoveGateway("gateway-1")
			f.RemoveGateway("gateway-2")
			f.RestartControl()
			f.AddGateway()
		},
	} {
		t.Run(name, func(t *testing.T) {
			runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
				large := f.startBatch(firstGateway, f.upload(secondGateway, "sim-large"))
				small := f.startBatch(firstGateway, f.upload(secondGateway, "sim-small"))
				lose(f)
				if output := f.apply("stop", "sim-large"); !strings.Contains(output, "Canceled 1 of 1 background job") {
					t.Error("the command does not report the cancellation")
				}
				f.expectStatus(large, "cancelled")
				f.expectStatus(small, "in_progress")
				f.expectDoubt("")
				f.apply("block", "user=user-1")
				f.expectStatus(small, "cancelled")
			})
		})
	}
}

func TestStop_CancelsTheBatchOfASilentGateway(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		batch := f.startBatch(firstGateway, f.upload(firstGateway, "sim-large"))
		bubble.Hosts(t).Cut("gateway-1", apptest.ControlHost)
		defer bubble.Hosts(t).Heal("gateway-1", apptest.ControlHost)
		f.apply("stop", "sim-large")
		time.Sleep(15 * time.Second)
		f.expectStatus(batch, "cancelled")
	})
}

func TestStop_CancelsABatchOfAnUnknownModelOnlyIfAllAreRefused(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		file := f.upload(atProvider, "sim-small")
		batch := f.startBatch(firstGateway, file)
		f.apply("stop", "sim-large")
		f.RollOut(jobsConfig)
		time.Sleep(15 * time.Second)
		f.expectStatus(batch, "in_progress")
		f.expectDoubt("model is unknown")
		if got := f.requestBatch(firstGateway, file); got.code != 503 || got.header.Get("X-Should-Retry") != "true" || got.header.Get("Retry-After") != "1" {
			t.Errorf("another batch: %+v", got)
		}
		f.apply("stop", "sim-small")
		f.expectStatus(batch, "cancelled")
		f.expectDoubt("")
	})
}

func TestStop_DoubtEndsWithItsJob(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		f.startBatch(firstGateway, f.upload(atProvider, "sim-small"))
		f.apply("stop", "sim-large")
		f.expectDoubt("model is unknown")
		time.Sleep(10 * time.Minute)
		f.expectDoubt("")
	})
}

func TestBatch_LearnsAFileThatArrivesLate(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		bubble.Hosts(t).Delay("gateway-1", apptest.ControlHost, 200*time.Millisecond)
		small := f.startBatch(secondGateway, f.upload(firstGateway, "sim-small"))
		large := f.startBatch(secondGateway, f.upload(firstGateway, "sim-large"))
		f.apply("stop", "sim-large")
		f.expectStatus(small, "in_progress")
		f.expectStatus(large, "cancelled")
		f.expectDoubt("")
	})
}

func TestStop_DoubtsAJobThatNoGatewayCanCancel(t *testing.T) {
	open := jobsConfig + "  identity: {mode: open}\n"
	renamed := strings.NewReplacer("name: sim,", "name: other,", "upstream: sim", "upstream: other").Replace(jobsConfig)
	for doubt, configs := range map[string][2]string{"caller's own credential": {open, open}, "retrying": {jobsConfig, renamed}} {
		t.Run(doubt, func(t *testing.T) {
			runJobFleet(t, configs[0], func(t *testing.T, f *jobFleet) {
				if configs[0] == open {
					f.key = "the-callers-provider-key"
				}
				batch := f.startBatch(firstGateway, f.upload(firstGateway, "sim-large"))
				f.RollOut(configs[1])
				f.apply("stop", "sim-large")
				f.expectStatus(batch, "in_progress")
				f.expectDoubt(doubt)
			})
		})
	}
}

// The response reserves 900 of 1,000 tokens and uses 300, so a batch of 650 then fits, and one of 750 does not.
func TestBill_IsChargedOnceAcrossRollingUpdates(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		expect := func(tokens, want int) {
			t.Helper()
			id := f.uploadWithMaximum(firstGateway, "sim-large", tokens)
			if got := f.requestBatch(secondGateway, id); got.code != want {
				t.Errorf("a batch of %d tokens: %d %s", tokens, got.code, got.body)
			}
		}
		f.apply("limit", "sim-large", "--output-tokens", "1000/1h", "--per", "org")
		f.requireID(f.send(firstGateway, "POST", "/v1/responses", "application/json",
			`{"model":"sim-large","input":"sim: tokens=300 interval=1s","max_output_tokens":900,"background":true}`))
		f.RollOut(jobsConfig)
		f.RollOut(jobsConfig)
		time.Sleep(5 * time.Second)
		expect(200, 429)
		time.Sleep(6 * time.Minute)
		expect(750, 429)
		expect(650, 200)
	})
}

func TestPreview_CountsEachJobOnceAfterARollingUpdate(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		batch := f.startBatch(secondGateway, f.upload(firstGateway, "sim-large"))
		f.startBatch(firstGateway, f.upload(firstGateway, "sim-small"))
		f.startBatch(firstGateway, f.upload(atProvider, "sim-small"))
		f.RollOut(jobsConfig)
		time.Sleep(time.Second)
		for command, want := range map[string]string{
			"stop sim-large":            "would cancel 1 background job, unable to cancel 1 background job",
			"block user=user-1":         "would cancel 2 background job",
			"block org=acme":            "would cancel 3 background job",
			"block org=globex":          "",
			"stop sim-large --level L1": "",
		} {
			output, _ := f.RunCommand(strings.Fields(command + " --preview")...)
			counts := regexp.MustCompile(`(would|unable to) cancel \d+ background job`).FindAllString(output, -1)
			if !strings.Contains(output, "Preview:") || strings.Join(counts, ", ") != want {
				t.Errorf("%s: want %q in:\n%s", command, want, output)
			}
		}
		time.Sleep(time.Second)
		f.expectStatus(batch, "in_progress")
	})
}
