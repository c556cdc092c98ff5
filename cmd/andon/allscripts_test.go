//go:build slow

package main

import (
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestScripts runs the scripts in testdata, which start, call and kill whole programs.
func TestScripts(t *testing.T) { testscript.Run(t, scripts("testdata")) }

func TestDrills(t *testing.T) { testscript.Run(t, scripts(filepath.Join("testdata", "drills"))) }
