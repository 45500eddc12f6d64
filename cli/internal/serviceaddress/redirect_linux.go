package serviceaddress

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	// hiddenPort is where the proxy takes the clients of port 3306. Nobody can connect to it directly.
	hiddenPort = 6035
	// The site's firewall and connection tracking lie between these priorities, so they see only port 3306.
	afterFirewall, beforeFirewall = 1000, -1000
	// tableOwner is NFT_TABLE_F_OWNER. `nft flush ruleset` spares such a table, and it ends with its socket.
	tableOwner = 2
)

// redirect gives port 3306 of a service address to the proxy, although the host's server listens there. Its nftables rules
// rewrite the port in each packet, and accept nothing. Unlike NAT they need no connection tracking, whose table can fill.
type redirect struct {
	conn  *nftables.Conn // nil: there are no rules
	table *nftables.Table
	rest  time.Duration
	fault error
}

// keep follows each round. Before Linux 5.13 a table has no owner, so a reload of the firewall may have removed it.
func (r *redirect) keep(ip netip.Addr, wanted bool) {
	r.rest = max(r.rest-tick, 0)
	switch {
	case !wanted:
		*r = redirect{fault: r.close()}
	case r.rest > 0:
	case r.conn != nil && r.stands():
		r.rest = time.Second
	default:
		r.rest, r.fault = time.Second, errors.Join(r.close(), r.open(ip))
	}
}

func (r *redirect) stands() bool {
	chains := 0
	for _, name := range []string{"input", "output"} {
		if _, err := r.conn.ListChain(r.table, name); err == nil {
			chains++
		}
	}
	return chains == 2
}

func (r *redirect) open(ip netip.Addr) error {
	var socket *netlink.Conn
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		socket = c
		return nil
	}))
	if err != nil {
		return fmt.Errorf("the kernel offers no nftables: %w", err)
	}
	// The offsets of the source and the destination in the IP header.
	table, source, destination := &nftables.Table{Name: fmt.Sprintf("zero_address_%x", ip.AsSlice()), Family: nftables.TableFamilyIPv6}, uint32(8), uint32(24)
	if ip.Is4() {
		table.Family, source, destination = nftables.TableFamilyIPv4, 12, 16
	}
	r.conn, r.table = conn, table
	conn.DelTable(conn.AddTable(table)) // that of a killed process, or of a saved rule set
	if err = conn.Flush(); err == nil {
		if createOwned(socket, table) != nil {
			conn.AddTable(table)
		}
		const sourcePort, destinationPort = 0, 2 // in the TCP header
		r.addChain("input", nftables.ChainHookInput, afterFirewall, rewrite(ip, destination, destinationPort, serverPort, hiddenPort))
		r.addChain("output", nftables.ChainHookOutput, beforeFirewall, rewrite(ip, source, sourcePort, hiddenPort, serverPort))
		err = conn.Flush()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("the kernel refuses the nftables table %s: %w", table.Name, err), r.close())
	}
	return nil
}

func (r *redirect) addChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority, rule []expr.Any) {
	chain := r.conn.AddChain(&nftables.Chain{Name: name, Table: r.table, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority})
	r.conn.AddRule(&nftables.Rule{Table: r.table, Chain: chain, Exprs: rule})
}

// rewrite returns the rule that replaces one port of the TCP packets with that address.
func rewrite(ip netip.Addr, addressAt, portAt uint32, from, to uint16) []expr.Any {
	const checksumAt = 16
	return []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: addressAt, Len: uint32(ip.BitLen() / 8)},
		&expr.Cmp{Register: 1, Data: ip.AsSlice()},
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Register: 1, Data: []byte{unix.IPPROTO_TCP}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: portAt, Len: 2},
		&expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, from)},
		&expr.Immediate{Register: 1, Data: binary.BigEndian.AppendUint16(nil, to)},
		&expr.Payload{
			OperationType: expr.PayloadWrite, SourceRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: portAt, Len: 2,
			CsumType: expr.CsumTypeInet, CsumOffset: checksumAt,
		},
	}
}

// createOwned is nftables.Conn.AddTable with tableOwner, which that library cannot send.
func createOwned(socket *netlink.Conn, table *nftables.Table) error {
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_TABLE_NAME, Data: []byte(table.Name + "\x00")},
		{Type: unix.NFTA_TABLE_FLAGS, Data: binary.BigEndian.AppendUint32(nil, tableOwner)},
	})
	if err != nil {
		return err
	}
	bracket := []byte{0, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES}
	_, err = socket.SendMessages([]netlink.Message{
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_BEGIN, Flags: netlink.Request}, Data: bracket},
		{
			Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWTABLE, Flags: netlink.Request | netlink.Acknowledge | netlink.Create},
			Data:   append([]byte{byte(table.Family), unix.NFNETLINK_V0, 0, 0}, attributes...),
		},
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_END, Flags: netlink.Request}, Data: bracket},
	})
	if err == nil {
		_, err = socket.Receive() // the kernel has answered during the call above
	}
	return err
}

func (r *redirect) close() error {
	conn := r.conn
	if conn == nil {
		return nil
	}
	r.conn = nil
	conn.DelTable(r.table)
	err := conn.Flush()
	if errors.Is(err, unix.ENOENT) { // a flush has removed a table without an owner
		err = nil
	}
	return errors.Join(err, conn.CloseLasting())
}
