class AddSlugs < ActiveRecord::Migration[6.1]
  def change
    add_column :articles, :slug, :string
    up_only { transaction { execute 'UPDATE articles SET slug = LOWER(title)' } }
    add_index :articles, :slug, unique: true
  end
end
