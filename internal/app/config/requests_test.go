package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRequests_WrongURLWarnsAndHidesThePassword(t *testing.T) {
	t.Parallel()
	for store, isValid := range map[string]bool{
		"https://andon:s3cret@clickhouse:8443/andon":          true,
		"http://andon:a,s3cret@clickhouse/andon":              true,
		"http://andon:s3cret@password=@clickhouse/andon":      true,
		"https://andon:1/s3cret@clickhouse/andon":             false,
		"https://andon:1#s3cret@clickhouse/andon":             false,
		"https://andon:%s3cret@clickhouse/andon":              false,
		"https://andon:s3cret/andon":                          false,
		"https://clickhouse/andon?user=andon&password=s3cret": false,
		"andon:s3cret@clickhouse:8443/andon":                  false,
		"clickhouse://andon:s3cret@clickhouse:9000/andon":     false,
		"https://andon:s3cret@clickhouse:8443":                false,
	} {
		c := Default()
		c.Control.Requests.Store = store
		if err := c.Check(); err != nil {
			t.Errorf("%s keeps the control plane from starting: %v", store, err)
		}
		warnings := fmt.Sprint(c.Warnings())
		if strings.Contains(warnings, "control.requests.store") == isValid {
			t.Errorf("%s has the warnings %s", store, warnings)
		}
		var printed strings.Builder
		if err := c.Print(&printed); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(printed.String()+warnings, "s3cret") {
			t.Errorf("the password of %s is shown", store)
		}
	}
}

func TestRequests_KeepMustBePositive(t *testing.T) {
	t.Parallel()
	c := Default()
	c.Control.Requests.Keep = 0
	if got := fmt.Sprint(c.Check()); !strings.Contains(got, "control.requests.keep") {
		t.Error(got)
	}
}
