package main

import (
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestDrills(t *testing.T) { testscript.Run(t, scripts(filepath.Join("testdata", "drills"))) }
