# ActiveRecord's migrations, up and down again, until the file "stop" is there. Each run connects anew, as a deployment does.
# The migrator holds a lock of GET_LOCK on one connection, and changes the tables on another.
require 'active_record'
require 'json'

def say(check, value = nil)
  puts JSON.generate(check: check, value: value)
end

LOGIN = {adapter: 'mysql2', host: ENV['MIRROR_HOST'], port: ENV['MIRROR_PORT'].to_i, username: ENV['MIRROR_USER'],
         password: ENV['MIRROR_PASSWORD'], database: ENV['MIRROR_DATABASE'], encoding: 'utf8mb4'}.freeze
ActiveRecord::Migration.verbose = false

def deploy(version)
  ActiveRecord::Base.establish_connection(LOGIN)
  migrations = ActiveRecord::MigrationContext.new(File.join(__dir__, 'migrations'), ActiveRecord::SchemaMigration)
  migrations.migrate(version)
  raise "the schema has version #{migrations.current_version}, not #{version}" unless migrations.current_version == version
  yield ActiveRecord::Base.connection
ensure
  ActiveRecord::Base.remove_connection
end

acked = 0
errors = []
until errors.any? || File.exist?(File.join(ENV['MIRROR_DIR'], 'stop'))
  begin
    deploy(3) do |db|
      slugs = db.select_values('SELECT slug FROM articles ORDER BY id')
      raise "the articles have the slugs #{slugs}" unless slugs == %w[first second]
    end
    deploy(0) do |db|
      raise 'a table outlasts its migration' if db.table_exists?(:articles) || db.table_exists?(:remarks)
      db.execute("INSERT INTO journal VALUES (0, #{acked})")
      acked += 1
    end
  rescue StandardError => e
    errors << e.full_message(highlight: false)
  end
  sleep 0.1 # other clients need the processors too
end
say 'acked', acked
say 'errors', errors
say 'end'
