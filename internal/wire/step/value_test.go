package step

import (
	"strings"
	"testing"
)

func TestParseJSON_LongListsOfNumbersShareValues(t *testing.T) {
	numbers := strings.Repeat("0,", 3*maxNumbers)
	list := "[" + numbers + `{"text":"hello"},` + numbers + "-1.5]"
	root, err := parseJSON([]byte(list))
	if err != nil {
		t.Fatal(err)
	}
	if len(root.children) != maxNumbers+2 || root.children[maxNumbers].findText("text") != "hello" {
		t.Errorf("the list has %d values, or its object is lost", len(root.children))
	}
	if string(root.encode()) != list {
		t.Error("the list has changed")
	}
	if _, err := parseJSON([]byte("[" + numbers + "-]")); err == nil {
		t.Error("a malformed number was accepted")
	}
}
