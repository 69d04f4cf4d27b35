// Package runfolder keeps the files of each run in a folder of its own, which no other run writes to. While a run lasts,
// its folder names the plans that run, so that they are known if the process dies.
package runfolder
