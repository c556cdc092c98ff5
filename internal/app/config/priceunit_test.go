package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestPrice_ChecksRatesAndUnits(t *testing.T) {
	const file = `
gateway:
  upstreams: [{name: a, wire: openai, base_url: "https://a.example"}]
  models:
    - {name: m, upstream: a, price: {%s}}
`
	const plain = "input_per_m: 2, output_per_m: 10, "
	for _, c := range []struct{ price, failure, warning string }{
		{plain + `multipliers: {fast: 2}, tiers: [{name: flex, input_per_m: 1, output_per_m: 5}, {above_tokens: 200000, input_per_m: 4, output_per_m: 15}]`, "", ""},
		{`input_per_m: 0.01, output_per_m: 0, cached_per_m: 0.0005, per_request: 0.00001`, "", ""},
		{`per_image: 0.04`, "", ""},
		{`input_per_m: 0.000003, output_per_m: 0.000015`, "", "per million"},
		{plain + `tiers: [{name: priority, input_per_m: 0.000004, output_per_m: 0.00002}]`, "", "per million"},
		{`audio_input_per_m: 32`, "needs both", ""},
		{plain + `tiers: [{name: priority, input_per_m: 4}]`, "needs both", ""},
		{plain + `tiers: [{name: default, input_per_m: 4, output_per_m: 20}]`, "needs the name of a service tier", ""},
		{plain + `tiers: [{name: flex, input_per_m: 1, output_per_m: 5}, {name: Flex, input_per_m: 1, output_per_m: 5}]`, "same name", ""},
		{plain + `multipliers: {fast: 0}`, "greater than 0", ""},
		{plain + `multipliers: {fast: twice}`, "not an amount", ""},
	} {
		config := Default()
		err := decode(config, "andon.yaml", fmt.Appendf(nil, file, c.price), func(string) (string, bool) { return "", false })
		if err == nil {
			err = config.Check()
		}
		if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%s: the error is %v, want %q", c.price, err, c.failure)
		}
		warnings := errors.Join(config.Warnings()...)
		if (warnings == nil) != (c.warning == "") || warnings != nil && !strings.Contains(warnings.Error(), c.warning) {
			t.Errorf("%s: the warnings are %v, want %q", c.price, warnings, c.warning)
		}
	}
}
