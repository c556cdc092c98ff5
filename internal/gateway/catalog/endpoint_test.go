package catalog

import "testing"

func TestIsAzureHost(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{
		"acme.openai.azure.com":             true,
		"ACME.openai.azure.us":              true,
		"acme.services.ai.azure.com":        true,
		"acme.cognitiveservices.azure.com":  true,
		"openai.azure.com.example.com":      false,
		"acme.openai.azure.com.example.com": false,
		"api.openai.com":                    false,
	} {
		if got := isAzureHost(host); got != want {
			t.Errorf("%s: got %t", host, got)
		}
	}
}
