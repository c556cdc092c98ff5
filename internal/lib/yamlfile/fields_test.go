package yamlfile

import "testing"

type Size struct {
	Width  int `yaml:"width"`
	Height int `yaml:"height"`
}

type box struct {
	Name   string `yaml:"name"`
	Size   `yaml:",inline"`
	Weight int `yaml:"weight"`
}

func TestRead_InlineStruct(t *testing.T) {
	t.Parallel()
	var got box
	r := &Reader{Tag: "yaml", MaxWords: 100}
	r.Read("f", []byte("name: a\nheight: 2\nweight: 3\nsize: 4\n"), &got)
	if want := (box{Name: "a", Height: 2, Weight: 3}); got != want {
		t.Errorf("read %+v, want %+v", got, want)
	}
	if want := `f:4:1: size: unknown field "size"; allowed: name, width, height, weight`; faults(r) != want {
		t.Errorf("the faults are %q, want %q", faults(r), want)
	}
}
