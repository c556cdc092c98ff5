package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestCheck_WhatADetectorSees(t *testing.T) {
	const guard = `name: guard, type: chat, format: llama-guard, model: g, url: "https://a.example/v1", `
	for detector, want := range map[string]string{
		guard + "sees: latest":                       "<nil>",
		guard + "sees: all":                          "<nil>",
		guard + "sees: last":                         `unknown value "last"; use all`,
		"name: secrets, type: builtin, sees: latest": "takes only name, type and monitor",
	} {
		config := Default()
		err := decode(config, "andon.yaml", fmt.Appendf(nil, "gateway: {detectors: [{%s}]}", detector), func(string) (string, bool) { return "", false })
		if got := fmt.Sprint(errors.Join(err, config.Check())); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", detector, got, want)
		}
	}
}
