package mysql

import "context"

// ReadPaths returns the variables that say where the server writes, within the statement timeout.
func ReadPaths(ctx context.Context, s *Server) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.shared().Cfg.StatementTimeout)
	defer cancel()
	c, err := s.shared().Session(ctx, s.shared().Work)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Settings(ctx, "read the server's paths", `SHOW GLOBAL VARIABLES WHERE Variable_name IN
('datadir','log_bin_basename','relay_log_basename','tmpdir','innodb_data_home_dir','innodb_undo_directory','innodb_log_group_home_dir',
'log_error','slow_query_log_file','general_log_file','server_audit_file_path')`)
}
