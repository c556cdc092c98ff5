package config

import (
	"errors"
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

func TestWarnings_Sellers(t *testing.T) {
	t.Parallel()
	const upstreams = `gateway:
  upstreams:
    - {name: aws, wire: bedrock, base_url: "https://aws.example", key: k}
    - {name: google, wire: vertex, base_url: "https://google.example", key: k, project: acme, location: eu}
    - {name: azure, wire: openai, base_url: "https://acme.openai.azure.com", key: k}
    - {name: maker, wire: openai, base_url: "https://maker.example", key: k}
    - {name: router, wire: openai, base_url: "https://router.example", key: k}
  models:`
	const profile = `{name: a, upstream: aws, upstream_model: "arn:aws:bedrock:r:1:application-inference-profile/abc"`
	for models, want := range map[string]string{
		profile + `}`:                    "models[0]: Andon cannot tell...Set same_as",
		profile + `, same_as: claude-x}`: "",
		`{name: a, upstream: google, upstream_model: endpoints/12}`:                                                                                           "cannot tell...same_as",
		`{name: a, upstream: aws, upstream_model: qwen.qwen3-235b-a22b-2507}`:                                                                                 "may use another name...same_as",
		`{name: a, upstream: aws, upstream_model: in.anthropic.claude-x}`:                                                                                     "",
		`{name: helpdesk, upstream: azure}`:                                                                                                                   "Azure deployment helpdesk...same_as",
		`{name: gpt-x, upstream: azure, upstream_model: helpdesk}`:                                                                                            "",
		`{name: a, upstream: aws, upstream_model: deepseek.v3.2}; {name: deepseek-v3.2, upstream: maker}`:                                                     "",
		`{name: a, upstream: aws, upstream_model: minimax.minimax-m2}; {name: MiniMax-M2, upstream: maker}`:                                                   "models[0]: a seems...same_as: MiniMax-M2",
		`{name: claude-x-4-5, upstream: maker}; {name: b, upstream: router, upstream_model: anthropic/claude-x-4.5}`:                                          "models[1]: b seems...same_as: claude-x-4-5",
		`{name: gpt-5, upstream: maker}; {name: gpt-5-eu, upstream: azure, upstream_model: gpt-5}`:                                                            "models[1]: gpt-5-eu seems...same_as: gpt-5 ",
		`{name: a, upstream: google, upstream_model: meta/llama-3.3-70b-instruct-maas}; {name: b, upstream: router, upstream_model: llama-3.3-70b-versatile}`: "models[1]: b seems...same_as: llama-3.3-70b-instruct",
		`{name: a, upstream: maker, upstream_model: default}; {name: b, upstream: router, upstream_model: default}`:                                           "",
		`{name: a, upstream: aws, upstream_model: deepseek.v3.2}; {name: b, upstream: router, same_as: v3.2}`:                                                 "models[0]: a seems...same_as: v3.2",
	} {
		file := upstreams + " [" + strings.ReplaceAll(models, ";", ",") + "]\n"
		c, err := Load(Options{File: write(t, file), Lookup: env()})
		if err != nil {
			t.Fatal(err)
		}
		got := c.Warnings()
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !wordstest.Contains(got[0].Error(), want)) {
			t.Errorf("%s: got %v, want %q", models, errors.Join(got...), want)
		}
	}
}
