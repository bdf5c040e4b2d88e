// Starts the dashboard's page. README.md has the map of its files.
import { render } from 'preact'
import { App } from './app.tsx'

render(<App />, document.body.appendChild(document.createElement('div')))
