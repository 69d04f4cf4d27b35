package runfolder

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// PlanFile names the plan that runs in one sandbox. It is written before every plan, thousands of times a second. So it is
// mapped into memory: a write is a copy then, and the kernel has the text whatever happens to this process.
type PlanFile struct {
	folder *Folder
	path   string

	mu     sync.Mutex
	file   *os.File // nil: no plan has run yet, or the run is over
	page   []byte   // the file's content: the plan, and then line ends
	mapped bool     // page is the file, and not a copy of it
	size   int      // of the plan
	over   bool
}

const planFilePrefix = "running-plan-"

// FirstPlanFile is the only one if one plan runs at a time.
const FirstPlanFile = planFilePrefix + "1.txt"

// PlanFile returns a file for one sandbox, until it is released.
func (f *Folder) PlanFile() *PlanFile {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if last := len(f.spare) - 1; last >= 0 {
		p := f.spare[last]
		f.spare = f.spare[:last]
		return p
	}
	p := &PlanFile{folder: f, path: filepath.Join(f.Path, fmt.Sprintf("%s%d.txt", planFilePrefix, len(f.plans)+1))}
	f.plans = append(f.plans, p)
	return p
}

// Release lets another sandbox use the file. The text stays: a goroutine of the last plan may still end the process.
func (p *PlanFile) Release() {
	if p == nil {
		return
	}
	p.folder.mu.Lock()
	defer p.folder.mu.Unlock()
	p.folder.spare = append(p.folder.spare, p)
}

// Note writes which plan runs now. It fails silently, because a full disk shows when the report is written. Most runs have no
// plan file, and then name is not called: printing a plan of thousands of steps takes a while.
func (p *PlanFile) Note(name func() string) {
	if p == nil {
		return
	}
	plan := name()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over || len(plan) >= len(p.page) && p.grow(len(plan)) != nil {
		return // p.over: a goroutine that the run has left behind
	}
	n := copy(p.page, plan)
	for i := n; i < p.size; i++ {
		p.page[i] = '\n'
	}
	p.size = n
	if !p.mapped {
		_, _ = p.file.WriteAt(p.page, 0)
	}
}

// pageSize holds the text of an ordinary plan.
const pageSize = 4096

// grow makes room for a text and a line end.
func (p *PlanFile) grow(size int) error {
	if p.file == nil {
		file, err := os.Create(p.path)
		if err != nil {
			return err
		}
		p.file = file
	}
	p.unmap()
	// A mapped page that the disk has no room for would end the process. So the file is written first.
	page := bytes.Repeat([]byte{'\n'}, (size/pageSize+1)*pageSize)
	if _, err := p.file.WriteAt(page, 0); err != nil {
		return err
	}
	p.page, p.size = page, 0
	if mapped, err := mapFile(p.file, len(page)); err == nil {
		p.page, p.mapped = mapped, true
	}
	return nil
}

func (p *PlanFile) unmap() {
	if p.mapped {
		_ = unmapFile(p.page)
	}
	p.page, p.mapped = nil, false
}

func (p *PlanFile) remove() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.over = true
	if p.file == nil {
		return nil
	}
	p.unmap()
	_ = p.file.Close()
	p.file = nil
	return os.Remove(p.path)
}
