package console

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"slices"

	"andon/api"
	"andon/internal/ops"
	"andon/plan"
)

func planUploadRoutes() []route {
	return []route{
		{"POST /plan", (*visit).applyFirstPlan},
		{"POST /plan/example", (*visit).downloadExamplePlan},
	}
}

// zipPlanFiles returns an archive of files, given by name.
func zipPlanFiles(files map[string][]byte) (*bytes.Reader, error) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := w.Create(name)
		if err != nil {
			return nil, err
		}
		if _, err := file.Write(files[name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return bytes.NewReader(archive.Bytes()), err
}

func (v *visit) downloadExamplePlan() error {
	if _, err := v.fetchReader(); err != nil {
		return err
	}
	files, err := plan.Example("company", v.Now())
	if err != nil {
		return err
	}
	archive, err := zipPlanFiles(files)
	if err != nil {
		return err
	}
	v.w.Header().Set("Content-Type", "application/zip")
	v.w.Header().Set("Content-Disposition", `attachment; filename="plan.zip"`)
	_, err = archive.WriteTo(v.w)
	return err
}

// applyFirstPlan applies uploaded files. It never replaces a plan, because the page shows no comparison.
func (v *visit) applyFirstPlan() error {
	if _, err := v.fetchReader(); err != nil { // before anything is parsed
		return err
	}
	uploaded, err := v.readUploadedPlan()
	if err != nil {
		return v.rejectSettingsForm("apply", problem("invalid_field", "The plan was not applied: "+err.Error()), v.showPlan)
	}
	canonical, err := uploaded.Canonical()
	if err != nil {
		return err
	}
	first := api.NewPlan{Plan: canonical, Files: uploaded.FilesDigest(), Replaces: new(0), Reason: v.trimmedField("reason")}
	applied, err := send(v, ops.Send(ops.ApplyPlan, first))
	if err != nil {
		return v.rejectSettingsForm("apply", err, v.showPlan)
	}
	return v.showPlan(settingsResult{Done: "The plan was applied.", Warnings: applied.Warnings})
}

func (v *visit) readUploadedPlan() (*plan.Plan, error) {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, plan.MaxBytes)
	if err := v.r.ParseMultipartForm(plan.MaxBytes); err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, upload := range v.r.MultipartForm.File["files"] {
		name := upload.Filename
		if ext := path.Ext(name); ext != ".yaml" && ext != ".yml" || name[0] == '.' || files[name] != nil {
			return nil, fmt.Errorf("cannot use %s; select only YAML files that are not hidden and have different names", api.Short(name))
		}
		file, err := upload.Open()
		if err != nil {
			return nil, err
		}
		files[name], err = io.ReadAll(file)
		file.Close()
		if err != nil {
			return nil, err
		}
	}
	archive, err := zipPlanFiles(files)
	if err != nil {
		return nil, err
	}
	folder, err := zip.NewReader(archive, archive.Size()) // plan.Load reads a file system
	if err != nil {
		return nil, err
	}
	return plan.Load(folder)
}
