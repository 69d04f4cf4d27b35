package mariadbtest

import (
	"net"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/scenarios"
)

func addressOf(c *mysql.Config, addr string) (scenarios.Address, error) {
	host, port, err := net.SplitHostPort(addr)
	a := scenarios.Address{Scheme: "mysql", Host: host, Port: port, User: c.User, Password: c.Passwd, Name: c.DBName}
	return a, failed("read the server's address", err)
}

func (d *databases) addressForTool(db *database, schemaLogin login) (scenarios.Address, error) {
	hasProxy := schemaLogin.Addr != db.login.Addr // see allowTriggers
	if hasProxy {
		return addressOf(schemaLogin.Config, schemaLogin.Addr)
	}
	return addressOf(schemaLogin.Config, d.addr)
}
