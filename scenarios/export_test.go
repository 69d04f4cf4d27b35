package scenarios

// LiveLine lets the tests of the main command write to the terminal.
var LiveLine = liveLine
